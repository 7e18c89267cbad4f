"""Gossip over UDP: one member knows a rumor, and it spreads."""

import os
from dataclasses import dataclass
from socket import SOCK_DGRAM, socket

# Change them for one run with the environment, as in SEED=7 python3 FILE.
MEMBERS = int(os.getenv("MEMBERS", "100"))
SEED = int(os.getenv("SEED", "5"))
FANOUT = int(os.getenv("FANOUT", "1"))


@dataclass
class Member:
    """The algorithm. A member knows nothing but what it has heard."""

    rumor: str = ""  # Empty until it hears the rumor.
    knew: bool = False  # Did it know the rumor when this round began?

    def begin_round(self) -> None:
        self.knew = self.rumor != ""

    def speak(self) -> list[str]:
        """Its messages of this round. Each goes to a random partner."""
        messages = []
        if self.knew:
            messages += [f"rumor {self.rumor}"] * FANOUT
        return messages

    def hear(self, message: str) -> None:
        word, _, text = message.partition(" ")
        if word == "rumor" and not self.knew:
            self.rumor = text


class Network:
    """A UDP socket for each member. One datagram travels at a time."""

    def __init__(self) -> None:
        self.sockets = [socket(type=SOCK_DGRAM) for _ in range(MEMBERS)]
        for each in self.sockets:
            each.bind(("127.0.0.1", 0))  # Port 0 takes any free port.
        self.dice = SEED
        self.datagrams = 0

    def partner_of(self, me: int) -> int:
        """A random other member. These dice are the same in all languages."""
        self.dice = (self.dice * 6364136223846793005 + 1) % 2**64
        return (me + 1 + (self.dice >> 33) % (MEMBERS - 1)) % MEMBERS

    def carry(self, sender: int, receiver: int, message: str) -> str:
        """Sends a datagram and returns what arrives. It ignores strangers."""
        source, target = self.sockets[sender], self.sockets[receiver]
        source.sendto(message.encode(), target.getsockname())
        self.datagrams += 1
        while True:
            data, origin = target.recvfrom(1500)
            if origin == source.getsockname():
                return data.decode()


def main() -> None:
    assert MEMBERS >= 2, "gossip needs MEMBERS=2 or more"
    assert FANOUT >= 1, "gossip needs FANOUT=1 or more"
    network = Network()
    members = [Member() for _ in range(MEMBERS)]
    members[0].rumor = "The grapes are ripe."
    rounds, knowing = 0, 1
    while knowing < MEMBERS:
        rounds += 1
        for member in members:
            member.begin_round()
        for me, member in enumerate(members):
            for message in member.speak():
                sender, receiver = me, network.partner_of(me)
                arrived = network.carry(sender, receiver, message)
                members[receiver].hear(arrived)
        knowing = sum(each.rumor != "" for each in members)
        print(f"round {rounds:2} {'#' * (25 * knowing // MEMBERS):25} {knowing}")
    print(f"{knowing} of {MEMBERS} know it, after {network.datagrams} datagrams")


if __name__ == "__main__":
    main()
