"""For the clients of systems in which every member takes writes."""

MEMBERS = [1, 2, 3]


def first_reachable(connect):
    """Returns the number of the first member that accepts a connection, and the connection."""
    errors = []
    for member in MEMBERS:
        try:
            return member, connect(member)
        except Exception as error:
            errors.append(error)
    raise ConnectionError(errors)
