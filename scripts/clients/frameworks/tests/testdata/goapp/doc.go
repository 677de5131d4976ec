// Goapp is the application of the comparison for scs or gorilla/sessions, as its argument says.
package main
