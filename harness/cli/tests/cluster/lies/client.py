"""Passes each operation to the store on n1, with one connection and one thread per process."""

import json
import queue
import socket
import sys
import threading

output = threading.Lock()


def answer(request, **fields):
    with output:
        print(
            json.dumps({"process": request["process"], "id": request["id"], **fields}),
            flush=True,
        )


def serve(opened, requests, store):
    try:
        connection = socket.create_connection(store, source_address=(opened["bind"], 0))
    except OSError as error:
        return answer(opened, type="fail", error=str(error))
    answer(opened, type="ok")
    with connection, connection.makefile() as replies:
        for request in iter(requests.get, None):
            if request["type"] == "setup":
                answer(request, type="ok")
                continue
            try:
                connection.sendall(
                    json.dumps({**request, "node": opened["node"]}).encode() + b"\n"
                )
                answer(request, **json.loads(replies.readline()))
            except (OSError, ValueError) as error:
                if sys.argv[1] == "dead-connections":
                    answer(request, type="fail", error=str(error))
                else:
                    answer(request, type="info", error=str(error), closed=True)


def main():
    first = json.loads(input())["nodes"][0]
    store = (first["address"], first["ports"]["client"])
    print(json.dumps({"type": "hello", "protocol": 1}), flush=True)
    processes = {}
    for request in map(json.loads, sys.stdin):
        if request["type"] == "open":
            requests = processes[request["process"]] = queue.SimpleQueue()
            threading.Thread(
                target=serve, args=(request, requests, store), daemon=True
            ).start()
        elif request["type"] == "close" and request["process"] in processes:
            processes.pop(request["process"]).put(None)
        elif request["type"] in ("setup", "invoke"):
            processes[request["process"]].put(request)


main()
