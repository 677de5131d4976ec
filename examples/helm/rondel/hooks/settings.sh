# shellcheck shell=sh
# Passes once an agent at the address $0 has given the cluster the settings of its files.
# It uses nc, because wget does not show the reason of a 503.
for _ in $(seq 120); do
  # nc hangs up when its input ends.
  response=$({ printf 'GET /health?settings HTTP/1.0\r\n\r\n'; sleep 1; } | timeout 3 nc "$0" 9100 2>/dev/null)
  case $response in
  "HTTP/1.0 200"*) exit ;;
  "HTTP/1.0 503"*) refusals=$((refusals + 1)) ;;
  esac
  if [ "$refusals" = 30 ]; then
    echo "$response" | tail -n 1
    case $response in *"has not joined"*) echo "It may wait for older pods that cannot start: 'kubectl get pods' shows them. Upgrade again to replace them." ;; esac
    exit 1
  fi
  sleep 1
done
echo "No pod runs with the new configuration: 'kubectl get pods' and 'kubectl logs' say why."
exit 1
