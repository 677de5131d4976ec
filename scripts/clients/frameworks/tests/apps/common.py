import os
import time
from pathlib import Path

PORT, SITE, DIR, TIMEOUT = int(os.environ["PORT"]), os.environ["SITE"], os.environ["DIR"], int(os.environ["TIMEOUT"])
RONDEL = os.environ["STORE"] == "rondel"


def wait_at(gate):
    """Creates a file, and waits until the test has removed it."""
    Path(gate).touch()
    while Path(gate).exists():
        time.sleep(0.01)
