"""Running commands and waiting for their results."""
import subprocess
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def run(command, **options):
    """Returns the output of a list of arguments or of a bash script, which must succeed."""
    if isinstance(command, str):
        command = ["bash", "-euo", "pipefail", "-c", command]
    done = subprocess.run(command, capture_output=True, text=True, timeout=900, **{"input": "", **options})
    assert done.returncode == 0, f"{command}: exit code {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout.strip()


def eventually(attempt, *arguments, seconds=180):
    """Repeats an attempt until none of its assertions fails."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            return attempt(*arguments)
        except AssertionError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.5)
