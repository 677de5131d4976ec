"""The demo's shop: python3 shop.py HOST:PORT NAME MEMBER URL..."""
import json, os, re, sys, urllib.error, urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

LISTEN, NAME, MEMBER, *AGENTS = sys.argv[1:]
with open(os.path.join(os.path.dirname(__file__), "page.html"), "rb") as file:
    PAGE = file.read()


class Shop(BaseHTTPRequestHandler):
    def session(self, method, path=""):
        """Sends a request to the first agent that can process it. With its key, a repeated change counts once."""
        key = self.headers["Idempotency-Key"] or self.headers["Rondel-Request-Id"]
        for agent in AGENTS:
            url = f"{agent}/v1/sessions/{self.headers['Rondel-Session']}{path}"
            request = urllib.request.Request(url, method=method, headers={"Idempotency-Key": key})
            try:
                with urllib.request.urlopen(request, timeout=2.5) as response:
                    return self.respond(200, json.load(response))
            except urllib.error.HTTPError as error:
                if error.code == 404 and method != "POST":
                    return self.respond(200, {})  # the cart is empty
                if error.code not in (503, 504):
                    return self.respond(502, {"Error": str(error)})
            except OSError:
                pass  # this agent is down
        self.respond(503, {"Error": "no agent can process the request now"})

    def do_GET(self):
        if self.path in ("/", "/health"):
            return self.send(200, "text/html; charset=utf-8", PAGE)
        change = re.fullmatch(r"/(add|remove)\?item=(\w+)", self.path, re.ASCII)
        if not self.headers["Rondel-Session"]:
            self.respond(400, {"Error": "this request did not come through a Rondel proxy"})
        elif self.path == "/cart.json":
            self.session("GET")
        elif self.command != "POST" or not change:
            self.respond(404, {"Error": "the request names no product, as in /add?item=tea"})
        elif change[1] == "add":
            self.session("POST", f"/attributes/{change[2]}/incr")
        else:
            self.session("DELETE", f"/attributes/{change[2]}")

    do_POST = do_GET

    def respond(self, status, value):
        value |= {"ID": self.headers.get("Rondel-Session", ""), "Instance": NAME, "Member": MEMBER, "PID": os.getpid()}
        self.send(status, "application/json", json.dumps(value).encode())

    def send(self, status, kind, body):
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, *_):
        """Logs errors only."""


class Server(ThreadingHTTPServer):
    request_queue_size = 128


host, port = LISTEN.rsplit(":", 1)
Server((host, int(port)), Shop).serve_forever()
