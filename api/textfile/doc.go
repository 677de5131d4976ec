// Package textfile reads text as editors and shells save it, and returns it as UTF-8: with or
// without a byte order mark, in UTF-16, compressed with gzip, with the line ends of any system.
// The agent, its commands and the API client read users' files through it.
//
// It does not guess 8-bit encodings: their bytes pass unchanged, and FirstInvalid finds them.
package textfile
