"""Gossip over UDP: one member knows a rumor, and it spreads."""

import os
from dataclasses import dataclass
from socket import SOCK_DGRAM, socket

# Change them for one run with the environment, as in SEED=7 python3 FILE.
MEMBERS = int(os.getenv("MEMBERS", "100"))
SEED = int(os.getenv("SEED", "5"))
FANOUT = int(os.getenv("FANOUT", "1"))
K = int(os.getenv("K", "2"))
PULL = int(os.getenv("PULL", "1"))  # 0: never.


@dataclass
class Member:
    """The algorithm. A member knows nothing but what it has heard."""

    rumor: str = ""  # Empty until it hears the rumor.
    knew: bool = False  # Did it know the rumor when this round began?
    spreads: bool = False  # Does it pass the rumor on in this round?
    useless: int = 0  # Its rounds of spreading since the last "thanks".

    def is_interested(self) -> bool:
        return self.rumor != "" and self.useless < K

    def begin_round(self) -> None:
        self.knew = self.rumor != ""
        self.spreads = self.is_interested()
        if self.spreads:
            self.useless += 1  # Unless somebody thanks it.

    def speak(self) -> list[str]:
        """Its messages of this round. Each goes to a random partner."""
        messages = []
        if self.spreads:
            messages += [f"rumor {self.rumor}"] * FANOUT
        if PULL:
            messages.append("news?")
        return messages

    def hear(self, message: str) -> str:
        """Returns its answer, which is empty if it has nothing to say."""
        word, _, text = message.partition(" ")
        if word == "rumor" and not self.knew:
            self.rumor = text
            return "thanks"
        if word == "thanks":
            self.useless = 0
        if word == "news?" and self.spreads:
            return f"rumor {self.rumor}"
        return ""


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
    while any(each.is_interested() for each in members):
        rounds += 1
        for member in members:
            member.begin_round()
        for me, member in enumerate(members):
            for message in member.speak():
                sender, receiver = me, network.partner_of(me)
                # The two answer each other until one has nothing to say.
                while message:
                    arrived = network.carry(sender, receiver, message)
                    message = members[receiver].hear(arrived)
                    sender, receiver = receiver, sender
        knowing = sum(each.rumor != "" for each in members)
        print(f"round {rounds:2} {'#' * (25 * knowing // MEMBERS):25} {knowing}")
    print(f"{knowing} of {MEMBERS} know it, after {network.datagrams} datagrams")


if __name__ == "__main__":
    main()
