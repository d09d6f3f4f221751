---------------------------- MODULE ModelTransport ----------------------------
(***************************************************************************)
(* What a Step of a Python model does to the network and the histories,    *)
(* for the generated modules of models with buffers, relays or signals.    *)
(***************************************************************************)
EXTENDS CausalTransport, ModelValues

(* Process i takes a step: before is its past, arrived what it holds, and net *)
(* what stays in transit.  It may deliver any message that has been sent,     *)
(* since one can also travel inside control information.                      *)
StepEffect(i, step, before, arrived, net) ==
    LET SendOf(msg) == CHOOSE s \in before.sent \cup AllSent : s.msg = msg
        OnWire(p)   == IF "message" \in DOMAIN p
                       THEN Packet(i, p.to, SendOf(p.message), p.control)
                       ELSE Signal(i, p.to, p.control)
        after       == AfterDeliveries(before, {SendOf(msg) : msg \in Items(step.delivered)}, i)
    IN  /\ network' = With(net, i, LAMBDA to : Map(PacketsTo(step, to), OnWire))
        /\ past' = [past EXCEPT ![i] = after]
        /\ held' = [held EXCEPT ![i] = {s \in arrived : <<Id(s.msg), i>> \notin after.delivered}]

SendEffect(msg, step) ==
    LET i == msg.sender IN StepEffect(i, step, AfterSend(past[i], msg), held[i], network)

ReceiveEffect(packet, step) ==
    LET i == packet.to IN StepEffect(i, step, past[i], HeldWith(i, packet), Without(packet))

InternalEffect(i, step) == StepEffect(i, step, past[i], held[i], network)

-------------------------------------------------------------------------------
(* Properties, given the steps Taking(packet) and the internal steps Own(i). *)

Receivable(Taking(_)) ==
    {packet \in AllInTransit : Taking(packet) # {} /\ ChannelAllows(packet, LAMBDA p : Taking(p) # {})}

SomeStepRemains(Taking(_), Own(_)) ==
    AllDelivered \/ (\E i \in Procs : Own(i) # {}) \/ Receivable(Taking) # {}

NothingDueWaits(Taking(_), Own(_)) ==
    NeverHeldNeedlessly(LAMBDA packet : IsDelivered(packet, packet.to) \/ Taking(packet) # {},
                        LAMBDA i, s : \E step \in Own(i) : s.msg \in Items(step.delivered))

(* Steps that change nothing: an idle poll, and a receipt that returns its packet to the same channel. *)
IsIdle(state, step) == step.state = state /\ step.packets = <<>> /\ step.delivered = <<>>

IsIdleReceipt(state, packet, step) ==
    /\ IsSignal(packet) /\ packet.from = packet.to
    /\ step.state = state /\ step.delivered = <<>>
    /\ step.packets = <<NewSignal(packet.from, packet.to, packet.control)>>
    /\ InTransit(packet.from, packet.to) = {packet} \/ ~Queues

IsMisordered(i, step) == "atomic" \notin DOMAIN step /\ DeliversOutOfOrder(i, step.delivered)

DeliversOnlyNew(i, step) ==
    Cardinality({Id(msg) : msg \in Items(step.delivered)} \ DeliveredAt(past[i], i)) = Len(step.delivered)

(* A past does not count deliveries, so this fails just before the second one. *)
NoStepDeliversTwice(Taking(_), Own(_)) ==
    /\ \A packet \in Receivable(Taking) : \A step \in Taking(packet) : DeliversOnlyNew(packet.to, step)
    /\ \A i \in Procs : \A step \in Own(i) : DeliversOnlyNew(i, step)
===============================================================================
