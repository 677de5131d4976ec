package io.github.rondelproject.servlet;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;

/** An HTTP connection to an agent. Java's own client passes each request between threads, which takes longer than the agent does. */
final class Connection {
    private static final int MAX_LINE = 8 << 10;
    private static final int MAX_LINES = 100;
    private static final int MAX_BODY = 256 << 20;

    private final URI agent;
    private final Socket socket = new Socket();
    private InputStream in;
    private OutputStream out;
    private volatile long deadline;

    /** The version is the ETag, or null. */
    record Response(int status, String version, String body) { }

    Connection(URI agent, Duration timeout) {
        this.agent = agent;
        expireIn(timeout);
    }

    void expireIn(Duration time) {
        deadline = System.nanoTime() + time.toNanos();
    }

    /** Reports whether the connection has to be closed. Java has no other way to end a write that blocks. */
    boolean isExpired() {
        return System.nanoTime() - deadline > 0;
    }

    /** Sends a request. Each of the headers ends with CRLF. */
    Response send(String method, String path, String headers, byte[] body) throws IOException {
        if (out == null) {
            connect();
        }
        byte[] start = (method + " " + path + " HTTP/1.1\r\nHost: " + agent.getAuthority() + "\r\nContent-Length: " + body.length + "\r\n"
            + headers + "\r\n").getBytes(StandardCharsets.ISO_8859_1);
        byte[] request = Arrays.copyOf(start, start.length + body.length);
        System.arraycopy(body, 0, request, start.length, body.length);
        out.write(request);
        return read(in);
    }

    private void connect() throws IOException {
        boolean tls = agent.getScheme().equals("https");
        int port = agent.getPort() >= 0 ? agent.getPort() : tls ? 443 : 80;
        socket.setTcpNoDelay(true);
        socket.connect(new InetSocketAddress(agent.getHost(), port));
        Socket outer = socket;
        if (tls) {
            SSLSocket secure = (SSLSocket) ((SSLSocketFactory) SSLSocketFactory.getDefault()).createSocket(socket, agent.getHost(), port, true);
            SSLParameters parameters = secure.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            secure.setSSLParameters(parameters);
            outer = secure;
        }
        in = new BufferedInputStream(outer.getInputStream());
        out = outer.getOutputStream();
    }

    /** Reads a response. Those of an agent always state their length. */
    static Response read(InputStream in) throws IOException {
        String first = line(in);
        int status = first.startsWith("HTTP/1.") && first.length() >= 12 ? number(first.substring(9, 12)) : -1;
        int length = status == 304 ? 0 : -1;
        String version = null;
        int count = 0;
        for (String line = line(in); !line.isEmpty(); line = line(in)) {
            String[] header = line.split(":", 2);
            if (header.length < 2 || ++count > MAX_LINES) {
                throw notAnAgent();
            } else if (header[0].equalsIgnoreCase("Content-Length") && status != 304) {
                length = number(header[1].trim());
            } else if (header[0].equalsIgnoreCase("ETag")) {
                version = header[1].trim();
            }
        }
        if (status < 0 || length < 0 || length > MAX_BODY) {
            throw notAnAgent();
        }
        byte[] body = in.readNBytes(length);
        if (body.length < length) {
            throw new EOFException("the response is incomplete");
        }
        return new Response(status, version, new String(body, StandardCharsets.UTF_8));
    }

    private static String line(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int c = in.read(); c != '\n'; c = in.read()) {
            if (c < 0) {
                throw new EOFException("the connection was closed");
            } else if (line.length() == MAX_LINE) {
                throw notAnAgent();
            }
            line.append((char) c);
        }
        return line.toString().strip();
    }

    private static int number(String text) throws IOException {
        try {
            return Integer.parseInt(text);
        } catch (NumberFormatException e) {
            throw notAnAgent();
        }
    }

    private static IOException notAnAgent() {
        return new IOException("this is not the HTTP API of an agent");
    }

    void close() {
        try {
            socket.close();
        } catch (IOException e) {
            Sessions.LOG.log(System.Logger.Level.DEBUG, "cannot close a connection", e);
        }
    }
}
