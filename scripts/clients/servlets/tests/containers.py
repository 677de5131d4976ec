"""Starts servlet containers as their users do. Each returns the command, after it has written the files into a folder."""

import os
import shutil
import subprocess
from pathlib import Path

HERE, INSTALLED = Path(__file__).resolve().parent, Path(os.environ["INSTALLED"])
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx200m"]
USERS = ("ada", "bob", "eve")


def home(container):
    [folder] = (path for path in (INSTALLED / container).iterdir() if path.is_dir())
    return folder


def javac(sources, libraries, out):
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-encoding", "UTF-8", "-parameters", "-proc:none", "-cp", libraries, "-d", out, *sources],
                   check=True)


def build_shop(folder, container):
    """Returns the folder of the web application, for the container's version of the Servlet API."""
    shop = Path(shutil.copytree(HERE / "shop", folder / "shop"))
    if container != "undertow":
        (shop / "EmbeddedUndertow.java").unlink()
    sources = list(shop.glob("*.java"))
    for source in sources if container == "tomcat9" else ():
        source.write_text(source.read_text().replace("jakarta.", "javax."))
    libraries = {"undertow": INSTALLED / "boot3-undertow", "tomcat9": home("tomcat9") / "lib"}.get(container, home("tomcat10") / "lib")
    javac(sources, f"{libraries}/*", shop / "WEB-INF/classes")
    return shop


def deploy(folder, application, paths, jar):
    """Copies a web application to each path, with that path's parameters, and with the jar in its WEB-INF/lib."""
    for path, parameters in paths.items():
        inside = Path(shutil.copytree(application, folder / "webapps" / (path[1:] or "ROOT"))) / "WEB-INF"
        xml = "".join(f"<context-param><param-name>{name}</param-name><param-value>{value}</param-value></context-param>"
                      for name, value in parameters.items())
        (inside / "web.xml").write_text((inside / "web.xml").read_text().replace("<!-- parameters -->", xml))
        (inside / "lib").mkdir(exist_ok=True)
        if jar:
            shutil.copy(jar, inside / "lib")


def tomcat(container, folder, address, application, paths, jar, cluster=""):
    deploy(folder, application, paths, jar)
    conf = Path(shutil.copytree(home(container) / "conf", folder / "conf"))
    (folder / "temp").mkdir()
    users = "".join(f'<user username="{name}" password="secret" roles="customer,tomcat"/>' for name in USERS)
    (conf / "tomcat-users.xml").write_text(f"<tomcat-users>{users}</tomcat-users>")
    manager = "" if cluster else '<Manager sessionAttributeNameFilter="(?!local).*"/>'
    (conf / "context.xml").write_text(
        '<Context crossContext="true"><CookieProcessor sameSiteCookies="strict"/><JarScanner scanClassPath="false"/>'
        f'<WatchedResource>WEB-INF/web.xml</WatchedResource>{manager}</Context>')
    (conf / "server.xml").write_text(f"""<Server port="-1">
      <GlobalNamingResources><Resource name="UserDatabase" type="org.apache.catalina.UserDatabase" pathname="conf/tomcat-users.xml"
        factory="org.apache.catalina.users.MemoryUserDatabaseFactory"/></GlobalNamingResources>
      <Service name="Catalina"><Connector address="{address[0]}" port="{address[1]}"/><Engine name="Catalina" defaultHost="localhost">{cluster}
        <Realm className="org.apache.catalina.realm.UserDatabaseRealm"/><Host name="localhost"/></Engine></Service></Server>""")
    opens = [f"--add-opens={name}=ALL-UNNAMED" for name in ("java.base/java.lang", "java.base/java.io", "java.rmi/sun.rmi.transport")]
    return [*JAVA, *opens, f"-Dcatalina.home={home(container)}", f"-Dcatalina.base={folder}", f"-Djava.io.tmpdir={folder}/temp",
            "-cp", f"{home(container)}/bin/*", "org.apache.catalina.startup.Bootstrap"]


def jetty(container, folder, address, application, paths, jar):
    deploy(folder, application, paths, None)
    ee = container.removeprefix("jetty-")
    (folder / "lib").mkdir()
    line = f"--libs=lib/{Path(shutil.copy(jar, folder / 'lib')).name}\n" if jar else ""
    (folder / "users").write_text("".join(f"{name}: secret,customer\n" for name in USERS))
    (folder / "realm.xml").write_text(f"""<!DOCTYPE Configure PUBLIC "-//Jetty//Configure//EN" "https://jetty.org/configure_10_0.dtd">
      <Configure id="Server" class="org.eclipse.jetty.server.Server">
        <Call id="users" class="org.eclipse.jetty.util.resource.ResourceFactory" name="root"/>
        <Ref refid="users"><Call id="file" name="newResource"><Arg>{folder}/users</Arg></Call></Ref>
        <Call name="addBean"><Arg><New class="org.eclipse.jetty.security.HashLoginService"><Arg>shop</Arg><Arg><Ref refid="file"/></Arg></New></Arg>
        </Call></Configure>""")
    (folder / "start.d").mkdir()
    (folder / "start.d/http.ini").write_text(f"--modules=http\njetty.http.host={address[0]}\njetty.http.port={address[1]}\nrealm.xml\n")
    (folder / "start.d/servlets.ini").write_text(f"--modules={ee}-deploy,{ee}-annotations\n{line}")
    return [*JAVA, f"-Djava.io.tmpdir={folder}", "-jar", home(container) / "start.jar"]


def undertow(container, folder, address, application, paths, jar):
    copies = [",".join([path or "/", *(f"{name}={value}" for name, value in parameters.items())]) for path, parameters in paths.items()]
    libraries = [path for path in (INSTALLED / "boot3-undertow").glob("*.jar") if not path.name.startswith(("spring", "log", "undertow-web"))]
    return [*JAVA, "-cp", ":".join(map(str, [application / "WEB-INF/classes", *libraries, jar or ""])), "shop.EmbeddedUndertow", address[1], *copies]


def start(command, folder, addresses, cleanup):
    """Starts a JVM whose output goes to the file log."""
    process = subprocess.Popen([str(word) for word in command], cwd=folder, env=os.environ | {"RONDEL_HTTP_ADDR": addresses},
                               stdout=(folder / "log").open("w"), stderr=subprocess.STDOUT)
    cleanup(lambda: process.kill() or process.wait())
    return process
