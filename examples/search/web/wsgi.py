"""A web front end for the search cluster, with Flask. Run it with: gunicorn --workers 4 --preload wsgi:app"""

import os

import flask
import troupe

app = flask.Flask(__name__)
cluster = troupe.connect(os.environ["SEARCH_ADDRESS"])  # Each forked worker reconnects by itself.
front = cluster.service("search.Front")


@app.get("/search")
def search():
    reply = front.query(text=flask.request.args.get("q", ""), limit=5)
    return {"matched": reply.matched, "hits": [{"path": hit.path, "snippet": hit.snippet} for hit in reply.hits]}


@app.errorhandler(troupe.StatusError)
def report(error):
    if isinstance(error, troupe.InvalidArgument):
        return {"error": error.message}, 400
    app.logger.warning("%s", error)
    return {"error": "search is unavailable"}, 503
