-- What wrk sends: a call of hello.Greeter.
wrk.method = "POST"
wrk.body = '{"name": "Ann"}'
wrk.headers["Content-Type"] = "application/json"
