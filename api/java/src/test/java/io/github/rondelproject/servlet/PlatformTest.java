package io.github.rondelproject.servlet;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import jakarta.servlet.AsyncContext;
import jakarta.servlet.AsyncEvent;
import jakarta.servlet.AsyncListener;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpSession;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/** Runs each scenario with the container's own sessions and with the filter, with and without the proxy. */
final class PlatformTest {
    private static final Step LOGIN = (request, response) -> request.getSession().setAttribute("user", "ada");
    private static final Step LOGOUT = (request, response) -> request.getSession().invalidate();
    private static final Step SHOW = (request, response) -> {
        HttpSession session = request.getSession(false);
        response.getWriter().print(session == null ? "none" : session.getAttribute("user") + " " + session.isNew());
    };
    private static final Step REQUESTED = (request, response) -> response.getWriter().print(List.of(
        request.getRequestedSessionId() != null, request.isRequestedSessionIdValid(), request.isRequestedSessionIdFromCookie()));
    private static final Step ROTATE = (request, response) -> {
        request.getSession().setAttribute("user", "bob");
        request.changeSessionId();
    };

    private static Stage stage;
    private static volatile HttpSession kept;
    private static volatile long sent;

    /** What the application does in one request. */
    interface Step {
        void run(HttpServletRequest request, HttpServletResponse response) throws Exception;

        default Step then(Step next) {
            return (request, response) -> {
                run(request, response);
                next.run(request, response);
            };
        }
    }

    /** A step in a second web application. */
    private record Admin(Step step) implements Step {
        @Override
        public void run(HttpServletRequest request, HttpServletResponse response) throws Exception {
            step.run(request, response);
        }
    }

    private static final class CompleteOnTimeout implements AsyncListener {
        @Override
        public void onTimeout(AsyncEvent event) {
            ((HttpServletRequest) event.getAsyncContext().getRequest()).getSession().setAttribute("user", "late");
            event.getAsyncContext().complete();
        }

        @Override
        public void onComplete(AsyncEvent event) { }

        @Override
        public void onError(AsyncEvent event) { }

        @Override
        public void onStartAsync(AsyncEvent event) { }
    }

    private static Step write(int bytes) {
        return (request, response) -> response.getOutputStream().write("x".repeat(bytes).getBytes());
    }

    private static Map<String, Step> responses() {
        Step length = (request, response) -> response.setIntHeader("Content-Length", 2);
        return Map.of(
            "a large write", write(10_000),
            "a length as a header", length.then(write(2)),
            "a length after the body", write(2).then((request, response) -> response.setContentLength(2)),
            "a redirect", (request, response) -> response.sendRedirect("/"),
            "a timeout", (request, response) -> {
                AsyncContext context = request.startAsync();
                context.setTimeout(200);
                context.addListener(new CompleteOnTimeout());
                response.getWriter().print(List.of(context).contains(request.getAsyncContext()));
            });
    }

    private static Map<String, List<Step>> scenarios() {
        Map<String, List<Step>> all = new LinkedHashMap<>();
        new TreeMap<>(responses()).forEach((name, end) -> all.put("a new id, then " + name, List.of(LOGIN.then(end), SHOW, ROTATE.then(end), SHOW)));
        all.put("a new session after a logout", List.of(LOGIN, LOGOUT.then(ROTATE).then(write(10_000)), SHOW));
        all.put("the longest idle time", List.of(
            LOGIN.then((request, response) -> request.getSession().setMaxInactiveInterval(Integer.MAX_VALUE)), SHOW));
        all.put("the requested id", List.of(REQUESTED, REQUESTED, LOGIN.then(REQUESTED), REQUESTED, ROTATE, REQUESTED));
        all.put("the id of a session that has ended", List.of(LOGIN, (request, response) -> kept = request.getSession(),
            new Admin((request, response) -> kept.invalidate()), REQUESTED, LOGIN, SHOW));
        all.put("two applications", List.of(LOGIN, new Admin(SHOW), new Admin(ROTATE), SHOW, new Admin(SHOW), new Admin(LOGOUT), SHOW));
        all.put("two applications, the other first", List.of(new Admin(LOGIN), SHOW, ROTATE, new Admin(LOGOUT), SHOW, new Admin(SHOW)));
        all.put("one cookie, with the application's path", List.of(ROTATE.then((request, response) -> response.getWriter().print(
            response.getHeaders("Set-Cookie").stream().map(line -> (line + ";").contains("Path=" + request.getContextPath() + ";")).toList()))));
        all.put("another charset after a reset", List.of((request, response) -> {
            response.getWriter();
            response.reset();
            response.setContentType("text/plain;charset=UTF-8");
            response.getWriter().print("€");
        }));
        Step pause = new Admin((request, response) -> {
            Thread.sleep(500);
            sent = System.currentTimeMillis();
        });
        Step idle = (request, response) -> response.getWriter().print(request.getSession().getLastAccessedTime() < sent - 100);
        all.put("the last access", List.of(LOGIN, pause, idle, idle));
        return all;
    }

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        stage = new Stage(directory);
    }

    @AfterAll
    static void stop() throws Exception {
        stage.close();
    }

    private static List<String> visit(Browser browser, String path, List<Step> steps) throws IOException, InterruptedException {
        List<String> results = new ArrayList<>();
        for (Step step : steps) {
            stage.next(step);
            HttpResponse<String> response = browser.send((step instanceof Admin ? "/admin" : "") + path + "/step", "", "");
            assertTrue(response.statusCode() < 400, response.body());
            results.add(response.body());
        }
        return results;
    }

    @TestFactory
    Stream<DynamicTest> sameAsTheContainer() {
        return Stage.CONTAINERS.stream().flatMap(container -> scenarios().entrySet().stream().map(scenario -> {
            String name = container + ": " + scenario.getKey();
            return DynamicTest.dynamicTest(name, () -> {
                List<String> want = visit(stage.browser(container, false), "/own", scenario.getValue());
                assertEquals(want, visit(stage.browser(container, false), "/rondel", scenario.getValue()), name);
                assertEquals(want, visit(stage.browser(container, true), "/rondel", scenario.getValue()), name + ", proxied");
            });
        }));
    }

    @Test
    void sessionsOfTheReleasedClientAreRead() throws Exception {
        for (boolean proxied : List.of(false, true)) {
            Browser browser = stage.browser("tomcat", proxied);
            stage.useRelease(true);
            visit(browser, "/rondel", List.of(LOGIN.then((request, response) -> assertFalse(request.getSession() instanceof RondelSession))));
            stage.useRelease(false);
            assertEquals(List.of("ada false", "", "bob false"), visit(browser, "/rondel", List.of(SHOW, ROTATE, SHOW)));
        }
    }

    @Test
    void theCookieOfAnApplicationAboveDoesNotCount() throws Exception {
        Browser browser = stage.browser("tomcat", false);
        visit(browser, "/rondel", List.of(LOGIN));
        assertEquals(List.of("none", "", "bob false"), visit(browser, "/rondel/below", List.of(SHOW, ROTATE, SHOW)));
        assertEquals(List.of("ada false"), visit(browser, "/rondel", List.of(SHOW)));
    }

    @Test
    void withoutTheProxyThereIsNoMaximumAge() throws Exception {
        Browser browser = stage.browser("jetty", false);
        visit(browser, "/rondel", List.of(LOGIN));
        assertEquals("87600h", stage.agent().send("GET", "/" + browser.cookie(), null, null).text("MaxAge"));
    }
}
