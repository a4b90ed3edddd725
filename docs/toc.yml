# The sidebar of the site (`make site`). It must list every page in this folder. An entry's name defaults to the page's title.
- name: Get started
  items:
    - href: README.md
    - href: operations/installing.md
    - href: use-cases.md
    - href: ../samples/README.md
    - href: guides/comparison.md
- name: Write workers
  items:
    - href: guides/csharp.md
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
        - href: guides/python/managing.md
        - href: guides/python/django.md
- name: Schedule and coordinate jobs
  items:
    - href: guides/recurring-jobs.md
    - href: guides/unique-jobs.md
    - href: guides/workflows.md
    - href: guides/long-jobs.md
    - href: guides/limits.md
    - href: guides/groups.md
    - href: guides/outbox.md
- name: Inspect jobs and handle failures
  items:
    - href: guides/dashboard.md
    - href: guides/job-logs.md
    - href: guides/events.md
    - href: guides/dead-jobs.md
    - href: guides/final-failures.md
    - href: operations/bulk-operations.md
- name: Migrate to RaftQueue
  items:
    - href: guides/migrating-from-hangfire.md
    - href: guides/migrating-from-sidekiq.md
    - href: guides/migrating-from-faktory.md
    - href: guides/migrating-from-sqs.md
    - href: guides/celery.md
    - href: guides/importing-from-redis.md
- name: Deploy a cluster
  items:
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
    - href: workers.md
    - href: operations/configuration.md
    - href: consistency.md
    - href: timeouts.md
    - href: compatibility.md
    - href: benchmarks.md
    - href: glossary.md
    - href: ../CHANGELOG.md
- name: Contribute
  items:
    - href: ../CONTRIBUTING.md
    - href: ../SECURITY.md
    - href: ../src/README.md
    - href: architecture.md
    - href: development.md
    - href: releasing.md
    - href: formats.md
    - href: command-costs.md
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
        - href: decisions/0012-one-admission-with-two-lanes.md
        - href: decisions/0013-enqueues-wait-before-they-are-commands.md
        - href: decisions/0014-the-relay-polls-and-locks-nothing.md
        - href: decisions/0015-scheduled-jobs-are-packed.md
        - href: decisions/0016-the-leader-paces-background-work.md
        - href: decisions/0017-one-native-executable.md
        - href: decisions/0018-the-client-does-not-follow-the-leader.md
        - href: decisions/0019-cluster-versions.md
        - href: decisions/0020-access-tokens.md
        - href: decisions/0021-job-logs.md
        - href: decisions/0022-flows-are-indexed-at-the-successor.md
        - href: decisions/0023-the-test-queue-is-a-real-node.md
        - href: decisions/0024-hangfire-runs-on-a-translating-storage.md
        - href: decisions/0025-a-surviving-directory-becomes-a-backup.md
        - href: decisions/0026-leases-do-not-depend-on-the-thread-pool.md
        - href: decisions/0027-names-are-claimed.md
        - href: decisions/0028-adaptive-prefetch.md
        - href: decisions/0029-quotas.md
        - href: decisions/0030-token-shares.md
        - href: decisions/0031-groups-take-turns.md
        - href: decisions/0032-long-jobs.md
        - href: decisions/0033-gray-failures.md
        - href: decisions/0034-accepted-work-finishes.md
        - href: decisions/0035-resuming-is-invisible-or-fails.md
        - href: decisions/0036-replace-stuck-processes.md
        - href: decisions/0037-leases-share-entries.md
        - href: decisions/0038-statistics-are-derived.md
        - href: decisions/0039-steps-follow-temporal.md
        - href: decisions/0040-shards-can-grow-later.md
        - href: decisions/0041-order-does-not-depend-on-timing.md
