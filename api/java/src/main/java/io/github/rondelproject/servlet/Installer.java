package io.github.rondelproject.servlet;

/** Puts Rondel in the place of the container's own store for sessions, while an application starts. */
final class Installer {
    /** The attribute of a ServletContext that says that this is done. A Spring Boot WAR gets here twice. */
    static final String INSTALLED = "io.github.rondelproject.installed";

    private Installer() { }

    /** Takes a ServletContext. */
    static void install(Object context) {
        if (Reflection.call(context, "getAttribute", INSTALLED) != null) {
            return;
        }
        String type = context.getClass().getName();
        if (type.startsWith("org.apache.catalina.")) {
            TomcatManager.install(context);
        } else if (type.startsWith("org.eclipse.jetty.ee1")) {
            installInJetty(context);
        } else {
            throw new IllegalStateException("Rondel cannot keep sessions in " + Reflection.call(context, "getServerInfo")
                + ": it needs Tomcat 9 or later, Jetty 12 with ee10 or later, or an embedded Undertow");
        }
        Reflection.call(context, "setAttribute", INSTALLED, true);
    }

    private static void installInJetty(Object context) {
        try {
            Class.forName("org.eclipse.jetty.session.SessionCache");
        } catch (ClassNotFoundException e) {
            String environment = context.getClass().getName().split("\\.")[3]; // such as ee10
            throw new IllegalStateException("Jetty hides its classes from applications, so move Rondel's jar from WEB-INF/lib to Jetty's lib, and"
                + " name it in start.d/" + environment + "-annotations.ini with --libs=lib/NAME.jar", e);
        }
        JettyCache.install(context);
    }
}
