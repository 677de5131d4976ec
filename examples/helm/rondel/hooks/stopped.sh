# shellcheck shell=sh
# Waits until no pod has the address $0, for as long as a pod may take to stop.
for _ in $(seq 90); do
  case $(timeout 1 wget -q -O /dev/null "http://$0:9100/health?alive" 2>&1) in *"bad address"*) break ;; esac
  sleep 1
done
sleep 2 # Kubernetes removes a pod a moment after its address
