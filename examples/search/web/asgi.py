"""The same front end as wsgi.py, with Starlette and asyncio. Run it with: uvicorn asgi:app"""

import contextlib
import logging
import os

import troupe
from starlette.applications import Starlette
from starlette.responses import JSONResponse
from starlette.routing import Route


@contextlib.asynccontextmanager
async def lifespan(app):
    async with troupe.aio.connect(os.environ["SEARCH_ADDRESS"]) as cluster:
        app.state.front = await cluster.service("search.Front")
        yield


async def search(request):
    reply = await request.app.state.front.query(text=request.query_params.get("q", ""), limit=5)
    return JSONResponse({"matched": reply.matched, "hits": [{"path": hit.path, "snippet": hit.snippet} for hit in reply.hits]})


async def report(request, error):
    if isinstance(error, troupe.InvalidArgument):
        return JSONResponse({"error": error.message}, 400)
    logging.warning("%s", error)
    return JSONResponse({"error": "search is unavailable"}, 503)


app = Starlette(routes=[Route("/search", search)], exception_handlers={troupe.StatusError: report}, lifespan=lifespan)
