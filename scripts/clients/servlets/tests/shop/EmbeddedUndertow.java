package shop;

import io.undertow.Handlers;
import io.undertow.Undertow;
import io.undertow.security.idm.Account;
import io.undertow.security.idm.Credential;
import io.undertow.security.idm.IdentityManager;
import io.undertow.security.idm.PasswordCredential;
import io.undertow.server.handlers.PathHandler;
import io.undertow.servlet.Servlets;
import io.undertow.servlet.api.DeploymentInfo;
import io.undertow.servlet.api.DeploymentManager;
import java.io.Serializable;
import java.security.Principal;
import java.util.Set;

/** Does what web.xml does in other containers. The arguments are the port, and for each copy of the shop PATH,NAME=VALUE,... */
public final class EmbeddedUndertow implements IdentityManager {
    private record User(String getName, String password) implements Account, Principal, Serializable {
        @Override
        public Principal getPrincipal() {
            return this;
        }

        @Override
        public Set<String> getRoles() {
            return Set.of("customer");
        }
    }

    @Override
    public Account verify(Account account) {
        return (User) account;
    }

    @Override
    public Account verify(String name, Credential credential) {
        String password = new String(((PasswordCredential) credential).getPassword());
        return password.equals("secret") ? new User(name, password) : null;
    }

    @Override
    public Account verify(Credential credential) {
        return null;
    }

    public static void main(String[] arguments) throws Exception {
        PathHandler paths = Handlers.path();
        for (int i = 1; i < arguments.length; i++) {
            String[] words = arguments[i].split(",");
            DeploymentInfo shop = Servlets.deployment().setClassLoader(Shop.class.getClassLoader()).setContextPath(words[0])
                .setDeploymentName(words[0]).setDefaultSessionTimeout(1200).setIdentityManager(new EmbeddedUndertow())
                .addListeners(Servlets.listener(Visits.class), Servlets.listener(Changes.class))
                .addServlet(Servlets.servlet(Shop.class).addMapping("/*").setAsyncSupported(true))
                .addErrorPage(Servlets.errorPage("/error", 500)).setLoginConfig(Servlets.loginConfig("FORM", "shop", "/form", "/form"))
                .addSecurityConstraint(Servlets.securityConstraint().addRoleAllowed("customer")
                    .addWebResourceCollection(Servlets.webResourceCollection().addUrlPattern("/private")));
            for (int j = 1; j < words.length; j++) {
                shop.addInitParameter(words[j].split("=")[0], words[j].split("=")[1]);
            }
            DeploymentManager manager = Servlets.defaultContainer().addDeployment(shop);
            manager.deploy();
            paths.addPrefixPath(words[0], manager.start());
        }
        Undertow.builder().addHttpListener(Integer.parseInt(arguments[0]), "127.0.0.1").setHandler(paths).build().start();
    }
}
