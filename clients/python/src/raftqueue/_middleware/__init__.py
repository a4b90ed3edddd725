"""The hooks around enqueues and handlers."""
