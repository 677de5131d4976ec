package shop;

import io.github.rondelproject.servlet.RondelSession;
import jakarta.servlet.AsyncContext;
import jakarta.servlet.RequestDispatcher;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpSession;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** The shop. Each path does one thing that web applications do with sessions. */
public final class Shop extends HttpServlet {
    /** Requests to /slow and /late end after one to /continue with the same name. */
    private static final Map<String, CountDownLatch> WAITING = new ConcurrentHashMap<>();
    private static final Map<String, HttpSession> KNOWN = new ConcurrentHashMap<>();

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException {
        String name = request.getParameter("name");
        String value = request.getParameter("value");
        response.setContentType("text/plain;charset=UTF-8");
        response.setHeader("Instance", request.getLocalAddr());
        switch (request.getPathInfo()) {
            case "/health" -> { }
            case "/add" -> add(request.getSession(), value);
            case "/set" -> request.getSession().setAttribute(name, value);
            case "/remove" -> request.getSession().removeAttribute(name);
            case "/login" -> {
                request.getSession();
                request.changeSessionId();
                request.getSession().setAttribute("user", value);
            }
            case "/logout" -> request.getSession().invalidate();
            case "/limit" -> request.getSession().setMaxInactiveInterval(Integer.parseInt(value));
            case "/brief" -> {
                request.getSession().setMaxInactiveInterval(3);
                request.getSession().setAttribute(name, value);
            }
            case "/visit" -> {
                RondelSession session = (RondelSession) request.getSession();
                session.increment("visits", 1);
                session.append("log", value);
            }
            case "/types" -> types(request.getSession());
            case "/unserializable" -> request.getSession().setAttribute("list", new ArrayList<>(List.of(new Object())));
            case "/events" -> {
                Visits.EVENTS.forEach(response.getWriter()::println);
                Visits.EVENTS.clear();
                return;
            }
            case "/slow" -> { // the browser has the first part before the request ends
                HttpSession session = request.getSession();
                session.setAttribute(name, value);
                response.getWriter().println("x".repeat(3 * response.getBufferSize()));
                await(name);
                session.setAttribute(name + " later", value);
                return;
            }
            case "/late" -> {
                HttpSession session = request.getSession();
                latch(name + " has the session").countDown();
                await(name);
                session.setAttribute(name, value);
            }
            case "/await" -> await(name + " has the session");
            case "/async" -> {
                AsyncContext context = request.startAsync();
                HttpSession session = request.getSession();
                context.start(() -> {
                    session.setAttribute(name, value);
                    context.complete();
                });
                return;
            }
            case "/continue" -> latch(name).countDown();
            case "/keep" -> KNOWN.put(name, request.getSession());
            case "/kept" -> { // from a request without a session, such as an administrator's
                KNOWN.get(name).setAttribute("message", value);
                return;
            }
            case "/fail" -> {
                request.getSession().setAttribute(name, value);
                throw new IOException("as it was asked to");
            }
            case "/error" -> response.getWriter().println(request.getAttribute(RequestDispatcher.ERROR_EXCEPTION));
            default -> { }
        }
        show(request.getSession(false), response.getWriter());
    }

    private static void add(HttpSession session, String item) {
        Order order = (Order) session.getAttribute("order");
        if (order == null) {
            order = new Order();
            session.setAttribute("order", order);
        }
        order.add(item); // without setAttribute, as many applications do
    }

    private static void types(HttpSession session) {
        Map<String, Object> values = new TreeMap<>(Map.of(
            "text", "\"Größe\" \uD83D\uDE00\n\u0001", "integer", 1, "long", 1L, "large", 1L << 40, "double", 1.0, "float", 1f,
            "date", new java.util.Date(0), "bytes", new byte[] {1, 2}, "list", new ArrayList<>(List.of(1, "a", 2.5))));
        values.put("map", new java.util.HashMap<>(Map.of("Base64", "AAAA", "ContentType", "image/png")));
        values.put("broken", "\uD83D");
        List<String> wrong = new ArrayList<>();
        values.forEach((name, value) -> {
            Object found = session.getAttribute(name);
            if (!(found instanceof byte[] bytes ? java.util.Arrays.equals(bytes, (byte[]) value) : value.equals(found))) {
                wrong.add(name);
            }
            session.setAttribute(name, value);
        });
        session.setAttribute("wrong", String.join(" ", wrong));
    }

    private static CountDownLatch latch(String name) {
        return WAITING.computeIfAbsent(name, key -> new CountDownLatch(1));
    }

    private static void await(String name) {
        try {
            if (!latch(name).await(30, TimeUnit.SECONDS)) {
                throw new IllegalStateException("nobody asked to continue");
            }
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    private static void show(HttpSession session, PrintWriter out) {
        if (session == null) {
            out.println("no session");
            return;
        }
        out.println("new=" + session.isNew());
        for (String name : new java.util.TreeSet<>(Collections.list(session.getAttributeNames()))) {
            out.println(name + "=" + session.getAttribute(name));
        }
    }
}
