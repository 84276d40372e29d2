"""A mail server for test-image.sh, which prints every line that it receives.

It takes 15 seconds to accept an email that contains "Slow", which is longer than Docker's default stop timeout.
Usage: python3 -u mail-server.py HOST PORT
"""

import socketserver
import sys
import time


class Session(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(b"220 test\r\n")
        for line in self.rfile:
            print(line.decode().rstrip())
            if line.startswith(b"DATA"):
                self.receive_email()
            self.wfile.write(b"221 bye\r\n" if line.startswith(b"QUIT") else b"250 ok\r\n")

    def receive_email(self):
        self.wfile.write(b"354 continue\r\n")
        email = ""
        for line in self.rfile:
            if line == b".\r\n":
                break
            email += line.decode()
        print(email)
        if "Slow" in email:
            time.sleep(15)


socketserver.ThreadingTCPServer((sys.argv[1], int(sys.argv[2])), Session).serve_forever()
