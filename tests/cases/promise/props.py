import config


def note(packet):
    config.SEEN.add(sum(packet.control.values()))
    return True
