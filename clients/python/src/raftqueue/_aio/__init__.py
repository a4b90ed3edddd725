"""The transports for an event loop. Only `AsyncClient` and `Worker` import them, because asyncio and aiohttp load slowly."""
