package shop;

import jakarta.servlet.RequestDispatcher;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpSession;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;

/** The paths of the scenarios that all libraries share, with the container's login. /do runs Steps. */
public final class Shop extends HttpServlet {
    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException, ServletException {
        response.setContentType("application/json;charset=UTF-8");
        if (request.getPathInfo().equals("/do")) {
            new Steps(request, response).run();
        } else if (request.getPathInfo().equals("/across")) {
            getServletContext().getContext("/other").getRequestDispatcher("/count").forward(request, response);
        } else {
            response.getWriter().print(serve(request));
        }
    }

    private static Object serve(HttpServletRequest request) throws IOException, ServletException {
        HttpSession session = request.getSession(false);
        String cart = quote(session == null ? null : session.getAttribute("cart"));
        switch (request.getPathInfo()) {
            case "/me":
                return "{\"user\":" + quote(request.getRemoteUser()) + ",\"cart\":" + cart + "}";
            case "/private":
                return quote(request.getRemoteUser() + " " + request.getAuthType() + " " + request.isUserInRole("customer") + " "
                    + request.isUserInRole("admin") + " " + request.getParameter("order"));
            case "/form":
                return quote("form");
            case "/error":
                return quote(request.getAttribute(RequestDispatcher.ERROR_EXCEPTION));
            case "/add":
                request.getSession().setAttribute("cart", request.getParameter("item"));
                return null;
            case "/login":
                request.getSession();
                request.logout();
                request.login(request.getParameter("user"), request.getParameter("password"));
                return null;
            case "/logout":
                request.getSession().invalidate();
                return null;
            case "/count":
                return count(request.getSession());
            case "/submit", "/slow":
                waitAt(request.getParameter("gate"));
                session.setAttribute("cart", "used");
                return cart;
            default:
                return null;
        }
    }

    static int count(HttpSession session) {
        int count = session.getAttribute("n") instanceof Integer n ? n + 1 : 1;
        session.setAttribute("n", count);
        return count;
    }

    /** Creates a file, and waits until the test has removed it. */
    static void waitAt(String gate) throws IOException {
        for (Path file = Files.createFile(Path.of(gate)); Files.exists(file);) {
            LockSupport.parkNanos(10_000_000);
        }
    }

    static String quote(Object value) {
        return value == null ? "null" : '"' + value.toString().replaceAll("[\"\\\\\\p{Cntrl}]", "'") + '"';
    }
}
