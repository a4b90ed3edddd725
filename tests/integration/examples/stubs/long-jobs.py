def count_rows(file: str) -> int:
    return 500


def import_row(file: str, row: int) -> None:
    pass
