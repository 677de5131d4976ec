//go:build !linux

package endpoint

func deliveryAt(int) Delivery { return Delivered }
