package agent

import (
	"errors"
	"net"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"
)

// notify reports a state to systemd, if a unit of Type=notify has started the agent.
// sd_notify(3) lists the states.
func notify(log hclog.Logger, state string) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}
	conn, err := net.Dial("unixgram", socket)
	if err == nil {
		_ = conn.SetWriteDeadline(time.Now().Add(5 * time.Second)) // fails only if conn is closed
		_, err = conn.Write([]byte(state))
		err = errors.Join(err, conn.Close())
	}
	if err != nil {
		log.Warn("notifying the service manager failed", "state", state, "error", err)
	}
}
