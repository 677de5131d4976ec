package term

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	xterm "golang.org/x/term"
)

// How often progress is shown on a terminal, and elsewhere.
const (
	redrawEvery = 200 * time.Millisecond
	reportEvery = 10 * time.Second
)

// Line is a line of progress: on a terminal it changes in place, elsewhere each text is a line.
type Line struct {
	w       io.Writer
	inPlace bool
	shown   bool
}

// NewLine returns a line that shows nothing yet.
func NewLine(w io.Writer) *Line {
	f, ok := w.(*os.File)
	return &Line{w: w, inPlace: ok && xterm.IsTerminal(int(f.Fd()))}
}

// Set shows a text instead of the last one.
func (l *Line) Set(text string) {
	l.shown = true
	if l.inPlace {
		fmt.Fprintf(l.w, "\r%s\x1b[K", Clean(text))
	} else {
		fmt.Fprintln(l.w, Clean(text))
	}
}

// Clear removes the text from a terminal.
func (l *Line) Clear() {
	if l.inPlace && l.shown {
		io.WriteString(l.w, "\r\x1b[K")
	}
}

// ShowProgress writes a text again and again until stop is called: on a terminal in place,
// elsewhere every ten seconds.
func ShowProgress(w io.Writer, text func() string) (stop func()) {
	line, every := NewLine(w), reportEvery
	if line.inPlace {
		every = redrawEvery
	}
	stopped, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-stopped:
				line.Clear()
				return
			case <-tick.C:
				line.Set(text())
			}
		}
	}()
	return func() {
		close(stopped)
		<-done
	}
}

// Bar returns a progress bar with a percentage.
func Bar(done, total int) string {
	const width = 30
	percent := 100 * done / max(total, 1)
	return fmt.Sprintf("[%-*s] %3d%%", width, strings.Repeat("#", width*percent/100), percent)
}
