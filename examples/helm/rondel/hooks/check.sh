# shellcheck shell=sh
# Passes once an agent at the address $0 allows a restart.
for _ in $(seq 15); do
  timeout 2 wget -q -O /dev/null "http://$0:9100/health?restart" && exit
  sleep 2
done
echo "No pod may be restarted now: 'rondel health' in a pod says why. To upgrade all the same, add --set checkBeforeUpgrade=false."
exit 1
