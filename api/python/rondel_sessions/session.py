"""One session during one request, for all frameworks."""

import base64
import hashlib
import json
import re
import uuid
from urllib.parse import quote

from .client import Error

SERIALIZED = "application/x-python"  # what the serializer returns, if the API would not take it as JSON
KEYED = "application/x-python-entry"  # the same after a line with the key as JSON, if the API would not take that as a name
MAX_NAME = 1024  # bytes
LONGEST = 10 * 365 * 24 * 3600  # the API's longest duration, in seconds


class Session:
    """Reads a session and sends what has changed.

    Behind Rondel's proxy, `headers` has the session's id. Otherwise `cookie` has it, and
    `lifetime` is the idle time in seconds of sessions that are created here (default: the
    agent's).

    `group` names the application, like "flask:session/". The proxy has one id for all
    applications of a host. If another application of the same framework has created its session,
    this one continues as without the proxy.
    """

    def __init__(self, client, headers, cookie=None, serializer=json, lifetime=None, group=""):
        self._client = client
        self._serializer = serializer
        self.lifetime = lifetime
        self._group = group
        self._cookie = _valid(cookie)
        self.has_cookie = bool(self._cookie)
        self.proxied = bool(headers.get("Rondel-Session"))
        self.id = _valid(headers.get("Rondel-Session") or cookie)
        self._request_id = self.proxied and headers.get("Rondel-Request-Id") or uuid.uuid4().hex
        self._changes = 0  # sent in this request
        self._exists = False
        self._read = None  # the serialized entries that the agent has
        self.accessed = None  # when it was used last, as the API writes times
        self.reply = None  # for the browser: a new id, or "drop"

    def read(self, touch=False):
        """Returns the entries. `touch` restarts the idle time."""
        response = self._find(touch)
        self._read = {}
        if not response:
            if not self.proxied:  # the proxy issues ids before their sessions exist; others are not accepted
                self.id = None
            return {}
        self._exists = True
        self.accessed = response["Accessed"]
        data = {}
        for name, value in response["Attributes"].items():
            text = json.dumps(value).encode()
            if isinstance(value, dict) and value.keys() == {"Base64", "ContentType"}:
                if value["ContentType"] not in (SERIALIZED, KEYED):
                    continue  # it belongs to another application of this host
                text = base64.b64decode(value["Base64"])
                if value["ContentType"] == KEYED:
                    key, _, text = text.partition(b"\n")
                    name = json.loads(key)
            data[name] = self._serializer.loads(text)
            self._read[name] = self._serialize(data[name])
        return data

    def write(self, data, lifetime=None):
        """Sends the entries that differ from what was read, and returns whether there were any.

        Without a session it creates one, unless there is nothing to store. `lifetime` is a new
        idle time in seconds.
        """
        if self._read is None:
            self.read()
        entries = {str(name): self._serialize(value) for name, value in data.items()}
        changes = {_name(key): _attribute(key, text) for key, text in entries.items() if text != self._read.get(key)}
        changes |= {_name(key): "null" for key in self._read if key not in entries}
        if not changes:
            return False
        body = '{"Attributes":{%s}}' % ",".join(f"{json.dumps(name)}:{value}" for name, value in changes.items())
        self._claim()
        if self.id:
            try:
                self._change("PATCH", "", _extend(body, TTL=self._ttl(lifetime)))
            except Ended:
                if self._exists:
                    raise
                self.id = None  # it was issued too long ago
            except Error as error:
                if error.code != "idempotency_key_reused":  # an earlier try of this request has changed the session
                    raise
        if not self.id:
            self._create(body, lifetime)
        self._exists = True
        self._read = entries
        return True

    def create(self, data, lifetime=None):
        """Creates a session with these entries, also if there are none."""
        self.resolve()
        self._forget()
        if not self.write(data, lifetime):
            self._create('{"Attributes":{}}', lifetime)

    def rotate(self):
        """Gives the session a new id. If there is no session yet, the next write creates one."""
        self.resolve()
        try:
            self.id = self.reply = self._change("POST", "/rotate")["ID"]
        except Ended:
            self._forget()

    def delete(self):
        """Ends the session."""
        self.resolve()
        if self.id:
            try:
                self._change("DELETE")
            except Ended:
                pass
            self.reply = "drop"
        self._forget()

    def touch(self):
        """Restarts the idle time. Behind the proxy, each request does that."""
        if self.id and not self.proxied:
            self._change("POST", "/touch")

    def increment(self, data, name, by=1):
        """Adds to a number, exactly once, and returns the result."""
        data[name] = self._apply(data, name, "incr", {"By": by})["Value"]
        self._read[name] = self._serialize(data[name])
        return data[name]

    def append(self, data, name, value):
        """Appends to a list, exactly once. Values that other requests append are kept."""
        self._apply(data, name, "append", {"Value": json.loads(self._serialize(value))})
        data[name] = [*data.get(name, []), value]
        self._read[name] = self._serialize(data[name])

    def _apply(self, data, name, operation, body):
        self.write(data)  # what this request has changed comes first
        self._claim()
        if not self.id:
            self.create({})
        return self._change("POST", f"/attributes/{quote(name, safe='')}/{operation}", json.dumps(body))

    def default_lifetime(self):
        """Returns the agents' `session.ttl` in seconds. Clients without a token see it only in a new session."""
        response = self._client.request("POST", "", "{}")
        self._client.request("DELETE", f"/{response['ID']}")
        units = {"h": 3600, "m": 60, "s": 1, "ms": 0.001}
        return sum(float(number) * units[unit] for number, unit in re.findall(r"([\d.]+)([a-z]+)", response["TTL"]))

    def _find(self, touch):
        """Returns this application's session: the proxy's, or that of its own cookie."""
        if not self.proxied:
            return self._get_own(self.id, touch)
        response = self.id and self._client.request("GET", f"/{self.id}")
        if response and response["Group"] == self._group:
            return response
        own = self._get_own(self._cookie, touch)
        if own and own["Group"] == self._group or self._is_foreign(response):
            self.proxied, self.id = False, self._cookie
            return own
        return response

    def _get_own(self, id, touch):
        response = id and self._client.request("GET", f"/{id}?touch" if touch else f"/{id}")
        return None if self._is_foreign(response) else response

    def _is_foreign(self, response):
        if not response or not self._group:
            return False
        return response["Group"] != self._group and response["Group"].startswith(self._group.partition(":")[0] + ":")

    def resolve(self):
        """Finds out which session is this application's, before a change that needs no entries."""
        if self._read is None and self._group and not self._find(False) and not self.proxied:
            self.id = None

    def _claim(self):
        """Creates the session of the proxy's id. If another application was faster, this one needs a new id."""
        if self._exists or not (self.proxied and self.id and self._group):
            return
        self._client.request("PATCH", f"/{self.id}", json.dumps({"Group": self._group, "Attributes": {}}))
        if self._is_foreign(self._client.request("GET", f"/{self.id}")):
            self.proxied, self.id = False, None

    def _ttl(self, lifetime):
        seconds = lifetime or not self.proxied and self.lifetime
        return seconds and f"{max(1, int(min(seconds, LONGEST)))}s"

    def _create(self, body, lifetime):
        # Frameworks know no maximum age, only the time since the last use.
        body = _extend(body, TTL=self._ttl(lifetime), MaxAge=not self.proxied and f"{LONGEST}s", Group=self._group)
        response = self._client.request("POST", "", body)  # needs no key: one too many expires unused
        self.id = self.reply = response["ID"]

    def _change(self, method, path="", body=None):
        """Sends a change of this session. Repetitions of the request send it with the same key."""
        self._changes += 1
        response = self.id and self._client.request(method, f"/{self.id}{path}", body, f"{self._request_id}-{self._changes}")
        if not response:
            raise Ended("session: it has ended during the request; the user may have logged out in another one")
        return response

    def _forget(self):
        self.id = None
        self._exists = False
        self._read = {}

    def _serialize(self, value):
        text = self._serializer.dumps(value)
        return text.encode() if isinstance(text, str) else text


class Ended(Error):
    """There is no such session any more."""


def _valid(id):
    return id if re.fullmatch(r"[A-Za-z0-9_-]+", id or "") else None


def _extend(body, **fields):
    """Adds the fields that have a value to the text of a JSON object."""
    return "{" + "".join(f'"{name}":{json.dumps(value)},' for name, value in fields.items() if value) + body[1:]


def _name(key):
    """Returns the name of the attribute that holds an entry."""
    if not re.search(r"[\ud800-\udfff]", key) and 0 < len(key.encode()) <= MAX_NAME:
        return key
    return "python-entry-" + hashlib.sha256(json.dumps(key).encode()).hexdigest()


def _attribute(key, text):
    """Returns the JSON text of the attribute that holds a serialized value."""
    if _name(key) != key:
        return json.dumps({"Base64": base64.b64encode(json.dumps(key).encode() + b"\n" + text).decode(), "ContentType": KEYED})
    try:
        value = json.loads(text.decode(), parse_constant=int)  # which fails: NaN is not JSON
        if value is not None and not (isinstance(value, dict) and "Base64" in value):
            return text.decode()
    except ValueError:
        pass
    return json.dumps({"Base64": base64.b64encode(text).decode(), "ContentType": SERIALIZED})
