import asyncio
from urllib.parse import parse_qs

import uvicorn
from common import PORT, RONDEL, SITE, TIMEOUT, wait_at
from starlette.applications import Starlette
from starlette.middleware.sessions import SessionMiddleware
from starlette.responses import JSONResponse
from starlette.routing import Route


async def serve(request):
    page, session, result = request.path_params["page"], request.session, None
    if page == "me":
        result = {"user": session.get("user"), "cart": session.get("cart")}
    elif page == "add":
        session["cart"] = request.query_params["item"]
    elif page == "login":
        session["user"] = parse_qs((await request.body()).decode())["user"][0]
        if RONDEL:
            session.set_principal(session["user"])
    elif page == "logout":
        session.clear()
    elif page == "count":
        result = session["n"] = session.get("n", 0) + 1
    elif page in ("submit", "slow"):
        result = session.get("cart")
        await asyncio.to_thread(wait_at, request.query_params["gate"])
        session["cart"] = "used"
    return JSONResponse(result)


app = Starlette(routes=[Route("/{page}", serve, methods=["GET", "POST"])])
if RONDEL:
    from rondel_sessions import asgi

    app.add_middleware(asgi.SessionMiddleware, secret_key=SITE, same_site="strict", timeout=TIMEOUT)
else:
    app.add_middleware(SessionMiddleware, secret_key=SITE, same_site="strict")
uvicorn.run(app, port=PORT, log_level="error")
