"""Runs a cluster's pods as plain containers, since the proofs have no kubelet.

A volume is a folder, and a Service is a line in the hosts file that all pods share. A pod is reported as ready once all
its probes have answered. Nothing is scheduled, and no NetworkPolicy or resource limit applies.
"""

import base64
import os
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

from tests.dashboards.peers import missing, program
from tests.deployed.control_plane import Cluster, Object
from tests.deployed.engine import has_docker, wait_for

NETWORK = "fivenines-pods"
CONTAINER_PREFIX = "fivenines-pod-"

# The API server would pass these two commands to a kubelet. The manual writes them as `kubectl -n fivenines COMMAND`.
KUBECTL = f"""
kubectl() {{
    case $3 in
        exec) docker exec "{CONTAINER_PREFIX}$4" "${{@:6}}" ;;
        logs)
            if [ "$4" = --selector ]; then selector=$5; else selector=job-name=${{4#job/}}; fi
            for pod in $(command kubectl -n "$2" get pods --selector "$selector" --output name); do
                docker logs "{CONTAINER_PREFIX}${{pod#pod/}}" 2>&1
            done ;;
        *) command kubectl "$@" ;;
    esac
}}
"""


class MissingSource(Exception):
    """A pod must wait for a Secret, a ConfigMap or a claim."""


class PodRunner:
    """Follows the cluster whenever a test runs a script or waits."""

    def __init__(self, cluster: Cluster) -> None:
        program("curl")
        if os.geteuid() != 0:
            missing("only root can give a volume to a pod's group")
        self.cluster = cluster
        self.shell = cluster.shell
        self._objects: list[Object] = []
        self._containers_by_uid: dict[str, str] = {}
        self._addresses_by_name = {"localhost": "127.0.0.1"}
        self._hosts_file = self.shell.folder / "hosts"
        self._hosts_file.touch()
        # podman has one name server for the whole machine, which another test may need.
        options = [] if has_docker() else ["--disable-dns"]
        self.shell.docker("network", "create", *options, NETWORK)

    def give_names(self, container: str, *names: str) -> None:
        """Let all pods reach a running container under these names."""
        address = self.shell.inspect(container)["NetworkSettings"]["Networks"][NETWORK]["IPAddress"]
        self._addresses_by_name |= dict.fromkeys((container, *names), address)
        self._hosts_file.write_text("".join(f"{ip} {name}\n" for name, ip in self._addresses_by_name.items()))

    def run(self, script: str) -> str:
        """The output of a script of the manual, which may wait for pods."""
        with ThreadPoolExecutor() as pool:
            output = pool.submit(self.shell.run, KUBECTL + script, timeout=600)
            while not output.done():
                self._follow()
                wait([output], timeout=2)
        return output.result()

    def wait_for(self, what: str, condition: Callable[[], object]) -> None:
        """Keep the pods running until the condition holds."""

        def follow_and_ask() -> object:
            self._follow()
            return condition()

        wait_for(what, follow_and_ask)

    def output_in(self, pod: str, *command: str) -> str:
        """What a command prints in a pod, whatever its exit status."""
        return self.shell.call("docker", "exec", CONTAINER_PREFIX + pod, *command).stdout

    def status_at(self, service: str, port_name: str, path: str, *curl_options: str) -> int:
        """The HTTP status of a request to a Service's port."""
        spec = self._find("Service", service)["spec"]
        (port,) = (port for port in spec["ports"] if port["name"] == port_name)
        (pod,) = (pod for pod in self._all("Pod") if _selects(spec, pod))
        return self._status(pod, {"scheme": "HTTP", "port": port["targetPort"], "path": path}, *curl_options)

    def _follow(self) -> None:
        self._objects = self.cluster.objects("pods,services,secrets,configmaps,pvc")
        pods = {pod["metadata"]["uid"]: pod for pod in self._all("Pod")}
        for uid in self._containers_by_uid.keys() - pods.keys():
            name = self._containers_by_uid.pop(uid)
            self.shell.run(f"docker stop -t 30 {name}; docker rm --force {name}")
        for uid, pod in pods.items():
            try:
                folders = {volume["name"]: self._update_volume(pod, volume) for volume in _volumes(pod)}
                if uid not in self._containers_by_uid:
                    self.shell.docker("run", "--detach", *self._run_arguments(pod, folders))
                    self._containers_by_uid[uid] = _container_name(pod)
                    self._join_services(pod)
                elif pod["status"]["phase"] == "Pending":
                    self._report_progress(pod)
            except MissingSource:
                continue

    def _join_services(self, pod: Object) -> None:
        names = [service["metadata"]["name"] for service in self._all("Service") if _selects(service["spec"], pod)]
        self.give_names(_container_name(pod), *names)

    def _run_arguments(self, pod: Object, folders: dict[str, Path]) -> Iterator[str]:
        (container,) = pod["spec"]["containers"]
        security = pod["spec"]["securityContext"]
        yield from (f"--name={_container_name(pod)}", f"--hostname={pod['metadata']['name']}", f"--network={NETWORK}")
        yield from (f"--user={security['runAsUser']}", f"--group-add={security['fsGroup']}")
        yield from ("--read-only", "--cap-drop=ALL", "--security-opt=no-new-privileges")
        yield from ("--no-healthcheck", "--pull=never")
        if "workingDir" in container:
            yield f"--workdir={container['workingDir']}"
        yield from (f"--volume={self._hosts_file}:/etc/hosts:ro", "--dns=127.0.0.1")
        for source in container.get("envFrom", []):
            for name, value in self._secret(source["secretRef"]).items():
                yield f"--env={name}={value}"
        for variable in container.get("env", []):
            yield f"--env={variable['name']}={variable['value']}"
        for mount in container["volumeMounts"]:
            if folder := folders.get(mount["name"]):
                yield f"--volume={folder}:{mount['mountPath']}:{'ro' if mount.get('readOnly') else 'rw'}"
        yield container["image"]
        yield from container["args"]

    def _report_progress(self, pod: Object) -> None:
        name = f"pod/{pod['metadata']['name']}"
        (container,) = pod["spec"]["containers"]
        state = self.shell.inspect(_container_name(pod))["State"]
        has_exited = state["Status"] == "exited"
        if pod["spec"]["restartPolicy"] == "Never":
            if has_exited:
                self.cluster.set_status(name, {"phase": "Failed" if state["ExitCode"] else "Succeeded"})
        elif has_exited:
            self.shell.docker("start", _container_name(pod))
            self._join_services(pod)
        elif all(self._status(pod, container[key]["httpGet"]) == 200 for key in container if key.endswith("Probe")):
            self.cluster.set_status(name, {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]})

    def _status(self, pod: Object, request: Object, *curl_options: str) -> int:
        """The HTTP status, or 0 without an answer. Like a kubelet, this does not verify certificates."""
        address = self._addresses_by_name[_container_name(pod)]
        ports = {port["name"]: port["containerPort"] for port in pod["spec"]["containers"][0]["ports"]}
        url = f"{request['scheme']}://{address}:{ports[request['port']]}{request['path']}"
        options = ["--insecure", "--noproxy", "*", "--max-time", "30", "-o", os.devnull, "-w", "%{http_code}"]
        return int(self.shell.call("curl", *options, *curl_options, url).stdout)

    def _update_volume(self, pod: Object, volume: Object) -> Path:
        """Return the volume's folder. As under a kubelet, root owns it, and the pod has access through its group."""
        name = f"{pod['metadata']['uid']}-{volume['name']}"
        if claim := volume.get("persistentVolumeClaim"):
            name = self._find("PersistentVolumeClaim", claim["claimName"])["metadata"]["uid"]
        is_writable = bool(claim) or "emptyDir" in volume
        folder = self.shell.folder / "volumes" / name
        if not folder.exists():
            folder.mkdir(parents=True)
            os.chown(folder, 0, pod["spec"]["securityContext"]["fsGroup"])
            folder.chmod(0o2775 if is_writable else 0o2755)
        if claim:
            (folder / "lost+found").mkdir(0o700, exist_ok=True)
        if not is_writable:
            _project(self._files(volume), folder)
        return folder

    def _files(self, volume: Object) -> dict[str, str]:
        if "configMap" in volume:
            return self._find("ConfigMap", volume["configMap"]["name"])["data"]
        if "secret" in volume:
            return self._secret(volume["secret"])
        files: dict[str, str] = {}
        for source in volume["projected"]["sources"]:
            files |= self._secret(source["secret"])
        return files

    def _secret(self, reference: Object) -> dict[str, str]:
        try:
            values = decoded(self._find("Secret", reference.get("secretName") or reference["name"]))
        except MissingSource:
            if reference.get("optional"):
                return {}
            raise
        if "items" not in reference:
            return values
        if any(item["key"] not in values for item in reference["items"]):
            raise MissingSource
        return {item["path"]: values[item["key"]] for item in reference["items"]}

    def _all(self, kind: str) -> list[Object]:
        return [one for one in self._objects if one["kind"] == kind]

    def _find(self, kind: str, name: str) -> Object:
        for one in self._all(kind):
            if one["metadata"]["name"] == name:
                return one
        raise MissingSource(name)


def decoded(secret: Object) -> dict[str, str]:
    return {key: base64.b64decode(value).decode() for key, value in secret.get("data", {}).items()}


def _container_name(pod: Object) -> str:
    return CONTAINER_PREFIX + pod["metadata"]["name"]


def _selects(service_spec: Object, pod: Object) -> bool:
    return service_spec["selector"].items() <= pod["metadata"]["labels"].items()


def _volumes(pod: Object) -> list[Object]:
    """The pod's volumes, without the token that the API server may have added."""
    return [volume for volume in pod["spec"]["volumes"] if not volume["name"].startswith("kube-api-access")]


def _project(files: dict[str, str], folder: Path) -> None:
    """Write files as a kubelet does: each is a link through `..data`, which is swapped to change them all at once."""
    current = {path.name: path.read_text() for path in (folder / "..data").glob("*")}
    if current == files:
        return
    version = folder / f"..{time.time_ns()}"
    version.mkdir()
    for name, text in files.items():
        (version / name).write_text(text)
        (version / name).chmod(0o440)
    (folder / "..data_tmp").symlink_to(version.name)
    (folder / "..data_tmp").replace(folder / "..data")
    for name in files.keys() - current.keys():
        (folder / name).symlink_to(f"..data/{name}")
    for name in current.keys() - files.keys():
        (folder / name).unlink()
