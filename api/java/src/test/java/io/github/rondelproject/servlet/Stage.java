package io.github.rondelproject.servlet;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.FilterConfig;
import jakarta.servlet.ServletContext;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.apache.catalina.startup.Tomcat;
import org.eclipse.jetty.ee10.servlet.ServletContextHandler;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.server.handler.ContextHandlerCollection;

/**
 * Tomcat and Jetty in this process, and an agent. The applications below /CONTAINER/own have the container's sessions,
 * those below /CONTAINER/rondel have the filter.
 */
final class Stage implements AutoCloseable {
    static final List<String> CONTAINERS = List.of("tomcat", "jetty");

    private final Tomcat tomcat = new Tomcat();
    private final Server jetty = new Server(new InetSocketAddress("127.0.0.1", 0));
    private final Map<String, Integer> ports;
    private final Process cluster;
    private final Map<?, ?> agent;
    private final Class<?> released;
    private volatile boolean useRelease;
    private volatile PlatformTest.Step step = (request, response) -> { };

    Stage(Path directory) throws Exception {
        released = compileRelease(Files.createDirectory(directory.resolve("released")));
        tomcat.setBaseDir(directory.toString());
        tomcat.setSilent(true);
        tomcat.setPort(0);
        tomcat.getConnector().setProperty("address", "127.0.0.1");
        tomcat.init();
        ServerConnector connector = (ServerConnector) jetty.getConnectors()[0];
        connector.open();
        ports = Map.of("tomcat", tomcat.getConnector().getLocalPort(), "jetty", connector.getLocalPort());

        Path config = Files.write(directory.resolve("rondel.hcl"), CONTAINERS.stream().map(name -> """
            service "%1$s" {
              address = "127.0.0.1"
              port = %2$d
            }
            route "%1$s" {
              path = "/%1$s/"
              service = "%1$s"
            }""".formatted(name, ports.get(name))).toList());
        cluster = new ProcessBuilder(System.getenv("TEST_CLUSTER"), "-agents=1", "-config=" + config)
            .redirectError(ProcessBuilder.Redirect.INHERIT).start();
        agent = (Map<?, ?>) ((List<?>) Json.read(cluster.inputReader().readLine())).get(0);

        ContextHandlerCollection contexts = new ContextHandlerCollection();
        for (String path : List.of("/own", "/admin/own", "/rondel", "/admin/rondel", "/rondel/below")) {
            tomcat.addContext("/tomcat" + path, null).addServletContainerInitializer((classes, context) -> install(context), null);
            ServletContextHandler handler = new ServletContextHandler("/jetty" + path, ServletContextHandler.SESSIONS);
            handler.addServletContainerInitializer((classes, context) -> install(context));
            contexts.addHandler(handler);
        }
        jetty.setHandler(contexts);
        jetty.start();
        tomcat.start();
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        for (String container : CONTAINERS) {
            while (browser(container, true).send("/own/step", "", "").statusCode() != 200) {
                assertTrue(System.nanoTime() < deadline, "the proxy has no instance");
                Thread.sleep(50);
            }
        }
    }

    /** Returns the filter of the released client, moved to a package of its own. */
    private static Class<?> compileRelease(Path directory) throws Exception {
        String name = Stage.class.getPackageName();
        List<String> arguments = new ArrayList<>(List.of("-proc:none", "-d", directory.toString()));
        try (Stream<Path> files = Files.list(Path.of(System.getenv("RELEASED_CLIENTS"), "java/src/main/java", name.replace('.', '/')))) {
            for (Path file : files.toList()) {
                String source = Files.readString(file).replace("package " + name, "package released");
                arguments.add(Files.writeString(directory.resolve(file.getFileName()), source).toString());
            }
        }
        assertEquals(0, ToolProvider.getSystemJavaCompiler().run(null, null, null, arguments.toArray(String[]::new)));
        return new URLClassLoader(new URL[] {directory.toUri().toURL()}, Stage.class.getClassLoader()).loadClass("released.RondelFilter");
    }

    private void install(ServletContext context) {
        var servlet = context.addServlet("steps", new HttpServlet() {
            @Override
            protected void doGet(HttpServletRequest request, HttpServletResponse response) throws ServletException {
                try {
                    step.run(request, response);
                } catch (Exception e) {
                    throw new ServletException(e);
                }
            }
        });
        servlet.setAsyncSupported(true);
        servlet.addMapping("/step");
        if (context.getContextPath().contains("/rondel")) {
            context.setInitParameter("rondel.addresses", (String) agent.get("http"));
            var filter = context.addFilter("rondel", new Versions());
            filter.setAsyncSupported(true);
            filter.addMappingForUrlPatterns(null, false, "/*");
        }
    }

    /** This version of the filter, or the released one. */
    private final class Versions implements Filter {
        private final Filter current = new RondelFilter();
        private Filter old;

        @Override
        public void init(FilterConfig config) throws ServletException {
            try {
                old = (Filter) released.getConstructor().newInstance();
            } catch (ReflectiveOperationException e) {
                throw new ServletException(e);
            }
            old.init(config);
            current.init(config);
        }

        @Override
        public void doFilter(ServletRequest request, ServletResponse response, FilterChain chain) throws IOException, ServletException {
            (useRelease ? old : current).doFilter(request, response, chain);
        }
    }

    Browser browser(String container, boolean proxied) {
        return new Browser((proxied ? agent.get("proxy") : "127.0.0.1:" + ports.get(container)) + "/" + container);
    }

    Agents agent() {
        return new Agents((String) agent.get("http"));
    }

    void next(PlatformTest.Step next) {
        step = next;
    }

    void useRelease(boolean use) {
        useRelease = use;
    }

    @Override
    public void close() throws Exception {
        cluster.getOutputStream().close();
        jetty.stop();
        tomcat.stop();
        tomcat.destroy();
        cluster.waitFor();
    }
}
