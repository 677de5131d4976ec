"""One session during one request, for all frameworks. The framework has its id, usually in a cookie."""

import base64
import hashlib
import json
import re
import secrets
from collections.abc import Iterable
from typing import Any
from urllib.parse import quote

from .client import Client, Error

SERIALIZED = "application/x-python"  # what the serializer returns, if the API would not take it as JSON
KEYED = "application/x-python-entry"  # the same after a line with the key as JSON, if the API would not take that as a name
SIGNED = "application/x-python-secret"  # the hash of a secret key, in the attribute SECRET
SECRET = "python-secret"
MAX_NAME = 1024  # bytes
LONGEST = 10 * 365 * 24 * 3600  # the API's longest duration, in seconds
PRINCIPAL = "_principal"  # the entry that names the user for operators

Entries = dict[str, Any]


class Ended(Error):
    """There is no such session any more."""


class Site:
    """The sessions of one site. With a name, their ids in Rondel begin with its hash. Otherwise each session has a hash of
    the secret key with which it was last saved.

    `keys` are the current secret key and then the fallbacks. `cookie` is the name and path of the session cookie.
    """

    def __init__(self, client: Client, framework: str, cookie: str, name: str | None, keys: Iterable[str | bytes | None]) -> None:
        self.client = client
        self.group = name or framework
        self._issued_group = f"{framework}:{cookie}"
        self._prefix = f"/app:{_hash(f'site {name}' if name else f'framework {framework}')[:16]}-"
        self._hashes = [None] if name else [{"Base64": _hash(key)[:16], "ContentType": SIGNED} for key in keys if key]

    def path(self, id: str) -> str:
        """Returns the API's path of a session. A hash stands for an id that the API would reject."""
        return self._prefix + (id if re.fullmatch(r"[A-Za-z0-9_-]{1,111}", id) else _hash(id))

    def binding(self, attributes: Entries) -> Entries:
        """Returns the attribute that a session with these needs for the current secret key, if any."""
        return {} if attributes.get(SECRET) == self._hashes[0] else {SECRET: self._hashes[0]}

    def find(self, id: str) -> dict[str, Any] | None:
        """Returns a session of this site."""
        found = self.client.request("GET", self.path(id)) or self._adopt(id)
        return found if found and found["Attributes"].get(SECRET) in self._hashes else None

    def _adopt(self, id: str) -> dict[str, Any] | None:
        """Moves a session without a site to this one. An agent has issued its id, and its group names the cookie."""
        if not re.fullmatch(r"A[A-Za-z0-9_-]{47}", id):
            return None
        old = self.client.request("GET", f"/{id}")
        if old and old["Group"] == self._issued_group:
            body = {"Attributes": old["Attributes"] | self.binding({}), "TTL": old["TTL"], "Group": self.group, "MaxAge": f"{LONGEST}s"}
            self.change("PATCH", self.path(id), json.dumps(body), {"Idempotency-Key": "move"})
            self.client.request("DELETE", f"/{id}")
        return self.client.request("GET", self.path(id))  # a parallel request may have moved it

    def change(self, method: str, path: str, body: str | None, headers: dict[str, str]) -> dict[str, Any] | None:
        """Sends a change, unless another request with the same key has made one already."""
        try:
            return self.client.request(method, path, body, headers)
        except Error as error:
            if error.code != "idempotency_key_reused":
                raise
            return {}


class Session:
    """Reads a session and sends what has changed. `request_key` is the request's header Rondel-Request-Key."""

    def __init__(self, site: Site, id: str | None, serializer: Any = json, request_key: str | None = None) -> None:
        self.id = id  # None once it is known that there is no such session
        self._site = site
        self._serializer = serializer
        self._request_key = request_key if re.fullmatch(r"[0-9a-f]{32}", request_key or "") else None
        self._changes = 0  # sent in this request
        self._read: dict[str, bytes] = {}  # the serialized entries that the agents have
        self._label = ""  # the principal of these entries, or "" if the agents do not list the session by it yet
        self._binding: Entries = {}  # the attribute that the next change adds
        self._login = _login({})

    def read(self) -> Entries:
        """Returns the entries."""
        found = self._site.find(self.id) if self.id else None
        if not found:
            self.id = None
            return {}
        data = {}
        for name, value in found["Attributes"].items():
            text = json.dumps(value).encode()
            if isinstance(value, dict) and value.keys() == {"Base64", "ContentType"}:
                if value["ContentType"] not in (SERIALIZED, KEYED):
                    continue  # it belongs to another application of this site
                text = base64.b64decode(value["Base64"])
                if value["ContentType"] == KEYED:
                    key, _, text = text.partition(b"\n")
                    name = json.loads(key)
            data[name] = self._serializer.loads(text)
        self._read, self._login = self._serialize_all(data), _login(data)
        self._label, self._binding = found["Principal"] and _principal(data), self._site.binding(found["Attributes"])
        return data

    def write(self, data: Entries, lifetime: float, new_id: str | None = None) -> bool:
        """Sends the entries that differ from what was read, and returns whether there were any. The session then lasts
        for `lifetime` seconds. With `new_id` they go into a new session.
        """
        if new_id:
            self._read, self._label, self._binding = {}, "", self._site.binding({})
        entries = self._serialize_all(data)
        changes = {_name(key): _attribute(key, text) for key, text in entries.items() if text != self._read.get(key)}
        changes |= {_name(key): "null" for key in self._read if key not in entries}
        if not changes and not new_id:
            return False
        fields = {"TTL": f"{max(1, int(min(lifetime, LONGEST)))}s"}
        if _principal(data) != self._label:
            fields["Principal"] = _principal(data)
        if new_id:  # frameworks know no maximum age, only the time since the last change
            fields |= {"Group": self._site.group, "MaxAge": f"{LONGEST}s"}
        changes |= {name: json.dumps(value) for name, value in self._binding.items()}
        attributes = ",".join(f"{json.dumps(name)}:{value}" for name, value in changes.items())
        self._change("PATCH", "", json.dumps(fields)[:-1] + ',"Attributes":{' + attributes + "}}", new_id)
        self.id, self._read, self._label, self._login = new_id or self.id, entries, _principal(data), _login(data)
        self._binding = {}
        return True

    def save(self, data: Entries, lifetime: float, renew: bool) -> bool:
        """Is write for frameworks that keep their own sessions in the cookie, and so have no ids. A copy of such a cookie
        does not follow a login, so the id changes then, and with `renew`. A session without entries ends.
        """
        (principal, fresh), (old_principal, was_fresh) = _login(data), self._login
        if self.id and (renew or principal != old_principal or fresh > was_fresh or self._read and not data):
            read = self._read
            if not self.delete():  # the user may have logged out in another request
                for key in [key for key, value in data.items() if self._serialize(value) == read.get(key)]:
                    del data[key]
        return bool(self.id or data) and self.write(data, lifetime, None if self.id else secrets.token_hex(16))

    def touch(self) -> None:
        """Restarts the lifetime."""
        if self._binding:
            self._change("PATCH", "", json.dumps({"Attributes": self._binding}))
        else:
            self._change("POST", "/touch")

    def delete(self) -> bool:
        """Ends the session, and returns whether it still existed."""
        existed = bool(self.id and self._site.client.request("DELETE", self._site.path(self.id)))
        self.id, self._read = None, {}
        return existed

    def increment(self, data: Entries, lifetime: float, name: str, by: float) -> Any:
        """Adds to a number, exactly once, and returns the result."""
        return self._keep(data, name, self._apply(data, lifetime, name, "incr", {"By": by})["Value"])

    def append(self, data: Entries, lifetime: float, name: str, value: Any) -> None:
        """Appends to a list, exactly once. Values that other requests append are kept."""
        self._apply(data, lifetime, name, "append", {"Value": json.loads(self._serialize(value))})
        self._keep(data, name, [*data.get(name, []), value])

    def _apply(self, data: Entries, lifetime: float, name: str, operation: str, body: Entries) -> Any:
        if not self.id:
            self.write(data, lifetime, secrets.token_hex(16))
        response = self._change("POST", f"/attributes/{quote(name, safe='')}/{operation}", json.dumps(body))
        if not response:
            raise Error("session: an earlier try of this request has made another change", "idempotency_key_reused")
        return response

    def _keep(self, data: Entries, name: str, value: Any) -> Any:
        data[name], self._read[name] = value, self._serialize(value)
        return value

    def _change(self, method: str, path: str, body: str | None = None, new_id: str | None = None) -> dict[str, Any]:
        """Sends a change. It happens once if the proxy repeats the request, and never brings back a session that has ended."""
        self._changes += 1
        headers = {} if new_id or path == "/touch" else {"If-Match": "*"}
        if self._request_key:
            headers["Rondel-Request-Key"] = f"{self._request_key}-{self._changes}"
        id = new_id or self.id
        response = self._site.change(method, self._site.path(id) + path, body, headers) if id else None
        if response is None:
            raise Ended("session: it has ended during the request; the user may have logged out in another one")
        return response

    def _serialize_all(self, data: Entries) -> dict[str, bytes]:
        return {str(name): self._serialize(value) for name, value in data.items()}

    def _serialize(self, value: Any) -> bytes:
        text = self._serializer.dumps(value)
        return text.encode() if isinstance(text, str) else text


def _hash(text: Any) -> str:
    return hashlib.sha256(text if isinstance(text, bytes) else str(text).encode(errors="replace")).hexdigest()


def _principal(data: Entries) -> str:
    """Returns the user of a session. `_user_id` is Flask-Login's."""
    return str(data.get(PRINCIPAL) or data.get("_user_id") or "")[: MAX_NAME // 4]


def _login(data: Entries) -> tuple[str, bool]:
    """Returns the user, and whether Flask-Login has seen their password."""
    return _principal(data), bool(data.get("_fresh"))


def _name(key):
    """Returns the name of the attribute that holds an entry."""
    if not re.search(r"[\ud800-\udfff]", key) and 0 < len(key.encode()) <= MAX_NAME and key != SECRET:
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
