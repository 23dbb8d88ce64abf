-- wrk script that sends a JSON request to hello.Greeter.greet.
wrk.method = "POST"
wrk.body = '{"name": "Ann"}'
wrk.headers["Content-Type"] = "application/json"
