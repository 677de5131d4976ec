package term

import (
	"fmt"
	"io"
)

// EscapeControls writes DEL and the C1 control characters in a JSON or HCL text as \u escapes.
// Encoders leave them as they are, but a terminal takes U+009B for the start of a command.
func EscapeControls(text []byte) []byte {
	var out []byte
	from := 0
	for i, b := range text {
		switch {
		case b == 0x7f:
			out = append(out, text[from:i]...)
		case b >= 0x80 && b <= 0x9f && i > 0 && text[i-1] == 0xc2: // UTF-8 for U+0080 to U+009F
			out = append(out, text[from:i-1]...)
		default:
			continue
		}
		out, from = fmt.Appendf(out, `\u%04x`, b), i+1
	}
	if from == 0 {
		return text
	}
	return append(out, text[from:]...)
}

// Escaping applies EscapeControls to each write, which has to end with a whole character.
type Escaping struct{ To io.Writer }

// Write implements io.Writer.
func (e Escaping) Write(p []byte) (int, error) {
	if _, err := e.To.Write(EscapeControls(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}
