// A replica to start from: a last-writer-wins register. Check it with: precede check --program "node FILE"

// An operation returns the update for the other replicas, or false if it is not possible now.
class Register {
  static operations = ["write", "clear"];

  constructor(me) {
    this.me = me;
    this.latest = { time: 0, by: 0, value: null };
  }
  write(value) {
    return (this.latest = { time: this.latest.time + 1, by: this.me, value });
  }
  clear() {
    return this.view() !== null && this.write(null);
  }
  receive(update) {
    if ((update.time - this.latest.time || update.by - this.latest.by) > 0) this.latest = update;
  }
  view() {
    return this.latest.value;
  }
}

serve(Register);
