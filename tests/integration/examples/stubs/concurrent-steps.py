import asyncio

orders: list[str] = []


async def ask_supplier(name: str, item: str) -> str:
    """After the order, only the other supplier responds, so a repeated race would have another winner."""
    if name != ("north" if orders else "south"):
        await asyncio.Event().wait()
    return name


async def order_from(name: str, item: str) -> None:
    orders.append(item)
    print("Ordered from", name)  # => Ordered from south
