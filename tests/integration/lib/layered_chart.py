"""A small chart with the shape of WordPress's or Nextcloud's: a Deployment, and a database as a subchart with its own image and labels."""
import json
from pathlib import Path

from lib.api import Object
from lib.charts import Files
from lib.paths import temp_dir
from lib.workloads import pod_spec, workload

WEB_IMAGE = "{{ .Values.image.registry }}/{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
DB_IMAGE = "{{ .Values.image.repository }}:{{ .Values.image.tag }}{{ with .Values.image.digest }}@{{ . }}{{ end }}"
LABELS = {"helm.sh/chart": "{{ .Chart.Name }}-{{ .Chart.Version | replace `+` `_` }}",
          "app.kubernetes.io/instance": "{{ .Release.Name }}"}


def template(*objects: Object) -> str:
    return "\n---\n".join(json.dumps(one, indent=1) for one in objects)


def chart_pod(image: str, container: Object | None = None, **fields: object) -> Object:
    spec = pod_spec(image, terminationGracePeriodSeconds=1, **fields)
    spec["securityContext"]["fsGroup"] = 1000
    spec["containers"][0] |= container or {}
    return spec


def claim(name: str) -> Object:
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}}


def migration(container: Object | None = None, **pod: object) -> Files:
    """Returns a pre-upgrade hook that runs the web image."""
    annotations = {"helm.sh/hook": "pre-upgrade", "helm.sh/hook-delete-policy": "before-hook-creation,hook-succeeded,hook-failed"}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "migrate", "labels": LABELS, "annotations": annotations},
           "spec": {"backoffLimit": 0, "template": {"spec": chart_pod(WEB_IMAGE, container, restartPolicy="Never", **pod)}}}
    return {"templates/migrate.yaml": template(job)}


def layered_chart(name: str, db_tag: str, files: Files | None = None, web: Object | None = None, db: Object | None = None,
                  db_spec: Object | None = None) -> Path:
    """Its images are acme/NAME/web at the appVersion, and acme/NAME/db. `web` and `db` are fields of their containers."""
    database = workload("StatefulSet", "db", chart_pod(DB_IMAGE, db), labels=LABELS)
    database["spec"] |= db_spec or {}
    budget = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "db"},
              "spec": {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "db"}}}}
    chart = temp_dir("chart") / name
    for path, content in ({
        "Chart.yaml": json.dumps({"apiVersion": "v2", "name": name, "version": "0.0.0"}),
        "values.yaml": json.dumps({"image": {"registry": "vendor.example", "repository": f"acme/{name}/web", "tag": ""}}),
        "templates/web.yaml": template(workload("Deployment", "web", chart_pod(WEB_IMAGE, web), labels=LABELS)),
        # The version of the parent's first release, which must not be taken for the parent's.
        "charts/db/Chart.yaml": json.dumps({"apiVersion": "v2", "name": "db", "version": "1.0.0"}),
        "charts/db/values.yaml": json.dumps({"image": {"repository": f"vendor.example/acme/{name}/db", "tag": db_tag, "digest": ""}}),
        "charts/db/templates/db.yaml": template(database, budget),
    } | (files or {})).items():
        (chart / path).parent.mkdir(parents=True, exist_ok=True)
        (chart / path).write_text(content)
    return chart
