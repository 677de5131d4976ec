package telemetry

import "github.com/prometheus/client_golang/prometheus"

// VirtualIP is an address that this agent may hold.
type VirtualIP struct {
	Address string
	Held    bool
	Taken   uint64
}

// virtualIPs publishes two series for each address.
type virtualIPs struct {
	read        func() []VirtualIP
	held, taken *prometheus.Desc
}

func newVirtualIPs(read func() []VirtualIP) *virtualIPs {
	labels := []string{"address"}
	return &virtualIPs{
		read:  read,
		held:  prometheus.NewDesc("rondel_virtual_ip_held", "1 while this agent holds the virtual IP.", labels, nil),
		taken: prometheus.NewDesc("rondel_virtual_ip_moves_total", "Moves of the virtual IP to this agent.", labels, nil),
	}
}

// Describe implements prometheus.Collector.
func (v *virtualIPs) Describe(ch chan<- *prometheus.Desc) {
	ch <- v.held
	ch <- v.taken
}

// Collect implements prometheus.Collector.
func (v *virtualIPs) Collect(ch chan<- prometheus.Metric) {
	for _, ip := range v.read() {
		ch <- prometheus.MustNewConstMetric(v.held, prometheus.GaugeValue, oneIf(ip.Held), ip.Address)
		ch <- prometheus.MustNewConstMetric(v.taken, prometheus.CounterValue, float64(ip.Taken), ip.Address)
	}
}
