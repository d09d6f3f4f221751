// Causal broadcast by vector clocks. Check it with: javac Node.java && precede check --program "java Node"
// Java comes without a JSON parser, so this node picks the numbers out of each line. Use a library in your own.
import java.util.*;
import java.util.stream.IntStream;

public class Node {
    record Body(int sender, String text, int[] clock) {}
    static int me;
    static int[] clock;
    static List<Body> waiting;

    // Is this the next message of its sender, and is everything delivered that the sender had seen?
    static boolean ready(Body body) {
        return IntStream.range(0, clock.length)
            .allMatch(k -> k == body.sender ? body.clock[k] == clock[k] + 1 : body.clock[k] <= clock[k]);
    }

    public static void main(String[] arguments) {
        new java.io.BufferedReader(new java.io.InputStreamReader(System.in)).lines().forEach(line -> {
            int[] n = Arrays.stream(line.split(",\"(seed|time)\"")[0].split("\\D+")).skip(1).mapToInt(Integer::parseInt).toArray();
            List<String> packets = new ArrayList<>(), delivered = new ArrayList<>();
            if (line.contains("\"init\"")) { // n: me, processes
                me = n[0] - 1;
                clock = new int[n[1]];
                waiting = new ArrayList<>();
            } else if (line.contains("\"send\"")) { // n: the two numbers of the message, its destinations
                clock[me] += 1;
                delivered.add("\"" + n[0] + "." + n[1] + "\"");
                String body = "{\"text\":" + delivered.get(0) + ",\"clock\":" + Arrays.toString(clock) + "}";
                for (int to : Arrays.copyOfRange(n, 2, n.length))
                    if (to != me + 1) packets.add("{\"to\":" + to + ",\"body\":" + body + "}");
            } else { // n: from, the two numbers of the message, its clock
                waiting.add(new Body(n[0] - 1, "\"" + n[1] + "." + n[2] + "\"", Arrays.copyOfRange(n, 3, n.length)));
                for (Body body; (body = waiting.stream().filter(Node::ready).findFirst().orElse(null)) != null; ) {
                    waiting.remove(body);
                    clock[body.sender] += 1;
                    delivered.add(body.text);
                }
            }
            System.out.println("{\"packets\":" + packets + ",\"delivered\":" + delivered + "}");
        });
    }
}
