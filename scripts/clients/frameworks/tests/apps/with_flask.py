"""Flask with Flask-Login."""

import flask_login
from common import PORT, RONDEL, SITE, TIMEOUT, wait_at
from flask import Flask, jsonify, request, session

app = Flask("shop")
app.config.update(SECRET_KEY=SITE, SESSION_COOKIE_SAMESITE="Strict")
if RONDEL:
    from rondel_sessions.flask import RondelSessionInterface

    app.session_interface = RondelSessionInterface(timeout=TIMEOUT)


class User(flask_login.UserMixin):
    def __init__(self, name):
        self.id = name


flask_login.LoginManager(app).user_loader(User)


@app.route("/<page>", methods=["GET", "POST"])
def serve(page):
    result = None
    if page == "me":
        result = {"user": flask_login.current_user.get_id(), "cart": session.get("cart")}
    elif page == "add":
        session["cart"] = request.args["item"]
    elif page == "login":
        flask_login.login_user(User(request.form["user"]))
    elif page == "logout":
        flask_login.logout_user()
    elif page == "count":
        result = session["n"] = session.get("n", 0) + 1
    elif page in ("submit", "slow"):
        result = session.get("cart")
        wait_at(request.args["gate"])
        session["cart"] = "used"
    return jsonify(result)


app.run(port=PORT)
