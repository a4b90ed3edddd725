// One instance of a service that shares the records of a table with its other instances. `raftqueue work --url` posts the
// jobs to it. Needs Java 17 and PostgreSQL's JDBC driver. docs/use-cases.md has the commands.
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.sql.Connection;
import java.sql.DriverManager;
import java.time.Duration;
import java.util.concurrent.Executors;

public class Records {
    static final String NODE = System.getenv().getOrDefault("RAFTQUEUE_SERVER", "http://127.0.0.1:8001").split(",")[0];
    static final HttpClient HTTP = HttpClient.newHttpClient();

    public static void main(String[] args) throws IOException {
        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 0);
        server.createContext("/jobs", Records::receive);
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
    }

    static void receive(HttpExchange request) throws IOException {
        var payload = new String(request.getRequestBody().readAllBytes());
        int status = 204;
        try (var database = DriverManager.getConnection(System.getenv("JDBC_URL"))) {
            if ("scan".equals(request.getRequestHeaders().getFirst("RaftQueue-Type"))) {
                scan(database);
            } else {
                process(database, Long.parseLong(payload), request.getLocalAddress().getPort());
            }
        } catch (Exception error) {
            error.printStackTrace();
            status = 500; // The job is retried.
        }
        request.sendResponseHeaders(status, -1);
        request.close();
    }

    static void scan(Connection database) throws Exception {
        var rows = database.createStatement().executeQuery("select id, heavy from records where processed_by is null");
        while (rows.next()) {
            enqueue("""
                {"payload": %1$s, "unique": {"key": "record-%1$s"}, "limits": [%2$s]}
                """.formatted(rows.getLong("id"), rows.getBoolean("heavy") ? "\"heavy\"" : ""));
        }
    }

    static void enqueue(String job) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(NODE + "/v1/queues/records/jobs"))
            .header("Content-Type", "application/json")
            .timeout(Duration.ofSeconds(10))
            .POST(HttpRequest.BodyPublishers.ofString(job));
        var response = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() / 100 != 2) {
            throw new IOException(response.body());
        }
    }

    // The update locks the row until the commit, so a repeated delivery waits and then finds nothing to do.
    static void process(Connection database, long id, int instance) throws Exception {
        database.setAutoCommit(false);
        var update = database.prepareStatement(
            "update records set processed_by = ? where id = ? and processed_by is null returning heavy");
        update.setInt(1, instance);
        update.setLong(2, id);
        var row = update.executeQuery();
        if (row.next()) {
            boolean heavy = row.getBoolean("heavy");
            var name = (heavy ? "Heavy" : "Light") + " record " + id;
            System.out.println(name + " started.");
            Thread.sleep(heavy ? 2000 : 200); // Simulates the real work.
            System.out.println(name + " finished.");
        }
        database.commit();
    }
}
