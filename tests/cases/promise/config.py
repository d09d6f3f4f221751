SLACK = 0
SEEN = set()


def slack():
    return SLACK
