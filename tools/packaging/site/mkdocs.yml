site_name: Troupe
docs_dir: ../../../framework/docs
site_dir: ../../../build/site
use_directory_urls: false  # so that it can be read from a disk
theme: {name: readthedocs, highlightjs: false}
extra_css: [site.css]
hooks: [hooks.py]
markdown_extensions:
  - codehilite: {noclasses: true, guess_lang: false}
  - toc: {permalink: true}
nav:
  - index.md
  - Getting started:
      - getting-started/installing.md
      - getting-started/tutorial.md
      - getting-started/from-grpc-envoy-orleans.md
  - Guides:
      - guides/writing-a-service.md
      - guides/timeouts.md
      - guides/retries.md
      - guides/error-handling.md
      - guides/streaming.md
      - guides/middleware.md
      - guides/coroutines.md
      - guides/blocking-code.md
      - guides/caf.md
      - guides/virtual-actors.md
      - guides/exactly-once.md
      - guides/durable-messages.md
      - guides/actor-streams.md
      - guides/topics.md
      - guides/reminders.md
      - guides/managing-actors.md
      - guides/backup-and-restore.md
      - guides/store-in-production.md
      - guides/background-work.md
      - guides/singleton-job.md
      - guides/schema-evolution.md
      - guides/testing.md
      - guides/load-balancing.md
      - guides/load-shedding.md
      - guides/broadcast.md
      - guides/rate-limiting.md
      - guides/canary-releases.md
      - guides/http-gateway.md
      - guides/grpc.md
      - guides/migrating-from-grpc.md
      - guides/public-api.md
      - guides/load-testing.md
      - guides/configuration.md
      - guides/service-discovery.md
      - guides/health-checks.md
      - guides/store-health.md
      - guides/kubernetes.md
      - guides/systemd.md
      - guides/rolling-upgrades.md
      - guides/security.md
      - guides/authentication.md
      - guides/certificate-rotation.md
      - guides/observability.md
      - guides/custom-metrics.md
      - guides/slow-calls.md
      - guides/troubleshooting.md
  - Concepts:
      - concepts/life-of-a-call.md
      - concepts/threading.md
      - concepts/membership.md
      - concepts/overload-control.md
      - concepts/virtual-actors.md
      - concepts/security-model.md
  - Reference:
      - reference/options.md
      - reference/annotations.md
      - reference/metrics.md
      - reference/cli.md
      - reference/cluster-file.md
      - reference/http.md
      - reference/json-mapping.md
      - reference/protobuf-mapping.md
      - reference/benchmarks.md
      - reference/comparison.md
      - reference/glossary.md
      - reference/changelog.md
      - C++ API: api/annotated.html
  - Internals:
      - internals/architecture.md
      - internals/wire-format.md
      - internals/decisions/README.md
