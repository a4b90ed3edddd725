# The sidebar of the site (`make site`). It must list every page in this folder. An entry's name defaults to the page's title.
- name: Tutorial
  items:
    - href: README.md
    - href: tutorial/how-jobs-work.md
    - href: tutorial/job-options.md
    - href: tutorial/schedules.md
    - href: tutorial/order-and-limits.md
    - href: tutorial/steps-and-waits.md
    - href: tutorial/testing.md
    - href: tutorial/deploying-changes.md
    - href: tutorial/three-nodes.md
    - href: tutorial/a-bad-day.md
- name: Install and evaluate
  items:
    - href: operations/installing.md
    - href: guides/embedded.md
    - href: use-cases.md
    - href: ../samples/README.md
    - href: guides/migration/comparison.md
- name: Write workers
  items:
    - href: guides/csharp.md
      items:
        - href: guides/csharp/testing.md
        - href: guides/csharp/middleware.md
    - href: guides/typescript.md
      items:
        - href: guides/typescript/types.md
        - href: guides/typescript/middleware.md
        - href: guides/typescript/testing.md
        - href: guides/typescript/nestjs.md
        - href: guides/typescript/nextjs.md
    - href: guides/python.md
      items:
        - href: guides/python/tasks.md
        - href: guides/python/processes.md
        - href: guides/python/middleware.md
        - href: guides/python/testing.md
        - href: guides/python/django.md
    - href: guides/push.md
- name: Schedule and coordinate jobs
  items:
    - href: guides/recurring-jobs.md
    - href: guides/unique-jobs.md
    - href: guides/workflows.md
    - href: guides/long-jobs.md
    - href: guides/sagas.md
    - href: guides/waiting.md
    - href: guides/limits.md
    - href: guides/groups.md
    - href: guides/queues.md
    - href: guides/outbox.md
      items:
    - href: guides/kafka.md
- name: Inspect jobs and handle failures
  items:
    - href: guides/dashboard.md
    - href: guides/job-logs.md
    - href: guides/events.md
    - href: guides/dead-jobs.md
    - href: operations/bulk-operations.md
- name: Migrate to RaftQueue
  items:
    - href: guides/migration/hangfire.md
    - href: guides/migration/sidekiq.md
    - href: guides/migration/faktory.md
    - href: guides/migration/sqs.md
    - href: guides/migration/celery.md
    - href: guides/migration/importing-from-redis.md
- name: Deploy a cluster
  items:
    - href: operations/production.md
    - href: operations/docker-compose.md
    - href: operations/three-machines.md
    - href: operations/kubernetes.md
    - href: operations/keda.md
- name: Secure and share a cluster
  items:
    - href: guides/security.md
    - href: guides/tokens.md
    - href: guides/shared-cluster.md
    - href: guides/quotas.md
- name: Operate a cluster
  items:
    - href: operations/README.md
    - href: operations/monitoring.md
    - href: operations/runbooks.md
    - href: operations/upgrading.md
    - href: operations/backup.md
    - href: operations/lost-majority.md
    - href: operations/troubleshooting.md
    - href: guides/fault-injection-testing.md
- name: Reference
  items:
    - href: http-api.md
      items:
        - href: http-api/enqueue.md
        - href: http-api/leases.md
        - href: http-api/jobs.md
        - href: http-api/queues.md
        - href: http-api/schedules.md
        - href: http-api/limits.md
        - href: http-api/quotas.md
        - href: http-api/bulk.md
        - href: http-api/access.md
        - href: http-api/cluster.md
        - href: http-api/monitoring.md
        - href: http-api/schemas.md
    - href: reference/workers.md
    - href: reference/command.md
    - href: reference/hosts.md
    - href: reference/values.md
    - href: operations/configuration.md
    - href: reference/consistency.md
      items:
        - href: reference/jobs/delivery.md
        - href: reference/jobs/paths.md
        - href: reference/cluster/corruption.md
        - href: reference/cluster/lifecycle.md
        - href: reference/cluster/overload.md
    - href: reference/shards.md
    - href: reference/timeouts.md
    - href: reference/compatibility.md
    - href: roadmap.md
    - href: benchmarks.md
    - href: reference/glossary.md
    - href: ../CHANGELOG.md
- name: Contribute
  items:
    - href: ../.github/CONTRIBUTING.md
    - href: ../.github/SECURITY.md
    - href: ../src/README.md
    - href: internals/architecture.md
    - href: internals/development.md
    - href: internals/releasing.md
    - href: internals/publishing.md
    - href: internals/formats.md
    - href: internals/command-costs.md
    - href: decisions/README.md
      items:
        - href: decisions/0001-own-consensus-core.md
        - href: decisions/0002-messagepack.md
        - href: decisions/0003-loops-and-virtual-time.md
        - href: decisions/0004-only-a-checked-fdatasync-counts.md
        - href: decisions/0005-a-node-that-lost-its-votes-stays-out.md
        - href: decisions/0006-state-in-pages.md
        - href: decisions/0007-jobs-due-together-share-pages.md
        - href: decisions/0008-checkpoint-file-of-three-states.md
        - href: decisions/0009-a-node-that-differs-stops.md
        - href: decisions/0010-lease-requests-wait-in-memory.md
        - href: decisions/0011-time-is-in-the-log.md
        - href: decisions/0017-one-native-executable.md
        - href: decisions/0019-cluster-versions.md
        - href: decisions/0026-leases-do-not-depend-on-the-thread-pool.md
        - href: decisions/0027-names-are-claimed.md
        - href: decisions/0032-long-jobs.md
        - href: decisions/0033-gray-failures.md
        - href: decisions/0041-order-does-not-depend-on-timing.md
        - href: decisions/0044-ids-never-repeat.md
        - href: decisions/0048-overload.md
        - href: decisions/0054-one-cluster.md
