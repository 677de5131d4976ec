// Package pemfile reads certificates and private keys as CAs deliver them and people join them:
// PEM in any form that package textfile reads, or DER, with the chain in any order. An error about
// another format names it, and the command that converts it.
//
// It decrypts no keys, and verifies no chains.
package pemfile
