class AddressError(Exception):
    pass


class Shop:
    def __init__(self) -> None:
        self._history: list[str] = []

    def reserve(self, order: object, key: str) -> None:
        self._record("reserved")

    def restock(self, key: str) -> None:
        self._record("restocked")

    def charge(self, order: object, key: str) -> None:
        self._record("charged")

    def refund(self, key: str) -> None:
        self._record("refunded")

    def ship(self, order: object, key: str) -> None:
        is_retry = "carrier unavailable" in self._history
        self._record("address unknown" if is_retry else "carrier unavailable")
        raise AddressError() if is_retry else ConnectionError("The carrier is unavailable.")

    def _record(self, entry: str) -> None:
        self._history.append(entry)
        print(", ".join(self._history))


shop = Shop()
