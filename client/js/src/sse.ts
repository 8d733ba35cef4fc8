import type { StreamEvent } from "./wire.js";

/** Parses server-sent events from decoded text. The time is linear in the size of an event. */
export class EventParser {
  #partialLine = "";
  #name = "";
  #data = "";

  /** Returns the events that the chunk completes. Throws if the data of an event is not JSON. */
  push(chunk: string): StreamEvent[] {
    const events: StreamEvent[] = [];
    let start = 0;
    for (let end; (end = chunk.indexOf("\n", start)) >= 0; start = end + 1) {
      const line = this.#partialLine + chunk.slice(start, end);
      this.#partialLine = "";
      if (line.startsWith("event:")) {
        this.#name = line.slice("event:".length).trim();
      } else if (line.startsWith("data:")) {
        this.#data += line.slice("data:".length);
      } else if (line === "" || line === "\r") {
        const data: unknown = this.#data && JSON.parse(this.#data);
        if (data) events.push({ name: this.#name, data } as StreamEvent);
        this.#name = this.#data = "";
      }
    }
    this.#partialLine += chunk.slice(start);
    return events;
  }
}
