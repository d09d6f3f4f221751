// A channel of Waku's Scalable Data Sync as a replica. Its view lists the messages in the order of their delivery.
import { Message, MessageChannel, MessageChannelEvent } from "@waku/sds";

export default class Channel {
  static operations = ["send"];

  constructor(me) {
    this.channel = new MessageChannel("channel", `peer ${me}`);
    [this.texts, this.delivered] = [new Map(), []];
    this.channel.addEventListener(MessageChannelEvent.InMessageDelivered, ({ detail }) => this.delivered.push(this.texts.get(detail)));
  }
  async send(value) {
    let update;
    this.channel.pushOutgoingMessage(new TextEncoder().encode(value), async (message) => {
      update = message.encode();
      return { success: true };
    });
    await this.channel.processTasks();
    this.delivered.push(value);
    return update;
  }
  async receive(update) {
    const message = Message.decode(update);
    this.texts.set(message.messageId, new TextDecoder().decode(message.content));
    this.channel.pushIncomingMessage(message, undefined);
    await this.channel.processTasks();
    for (let before; before !== this.delivered.length; this.channel.sweepIncomingBuffer()) before = this.delivered.length;
  }
  view() {
    return this.delivered;
  }
}
