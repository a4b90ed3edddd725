"""The operations that list jobs and manage queues and limits."""
