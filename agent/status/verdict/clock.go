package verdict

import (
	"fmt"
	"time"
)

// ClockTolerance is the error of a clock that operators need not know of.
const ClockTolerance = 5 * time.Second

// ClockAdvice is the remedy for a wrong clock.
const ClockAdvice = "synchronize it with `timedatectl set-ntp true`"

// WrongClock completes a sentence about a clock that has some lead over the others. It returns "" if that is tolerable.
func WrongClock(lead time.Duration) string {
	side := "ahead of"
	if lead < 0 {
		side = "behind"
	}
	if lead.Abs() < ClockTolerance {
		return ""
	}
	return fmt.Sprintf("is %s %s the other members' clocks", lead.Abs().Round(time.Second), side)
}
