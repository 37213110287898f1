// flux-sync reconciles a folder once, as Flux's kustomize-controller does: it builds, substitutes variables, applies,
// prunes and waits. It prints what happened to each object. The cluster is that of $KUBECONFIG.
//
// Usage: flux-sync FOLDER [KUSTOMIZATION]
//
// KUSTOMIZATION is a file with a Flux Kustomization. Of its spec, postBuild, prune, wait and timeout are read, and what
// the generator reads. The inventory for pruning is kept beside it.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/fluxcd/cli-utils/pkg/kstatus/polling"
	"github.com/fluxcd/pkg/kustomize"
	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/normalize"
	"github.com/fluxcd/pkg/ssa/utils"
	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

const (
	controller = "kustomize-controller"
	group      = "kustomize.toolkit.fluxcd.io"
)

type objects = []*unstructured.Unstructured

func readObjects(file string) (objects, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return utils.ReadObjects(bytes.NewReader(text))
}

func build(ctx context.Context, cluster client.Client, folder string, sync *unstructured.Unstructured) (objects, error) {
	copied, err := os.MkdirTemp("", "flux-sync") // the generator writes into the folder
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(copied)
	if err := os.CopyFS(copied, os.DirFS(folder)); err != nil {
		return nil, err
	}
	if _, err := kustomize.NewGenerator(copied, *sync).WriteFile(copied); err != nil {
		return nil, err
	}
	built, err := kustomize.SecureBuild(copied, copied, false)
	if err != nil {
		return nil, err
	}
	if _, substitutes, _ := unstructured.NestedMap(sync.Object, "spec", "postBuild"); substitutes {
		for _, one := range built.Resources() { // changed in place
			if _, err := kustomize.SubstituteVariables(ctx, cluster, *sync, one, kustomize.SubstituteWithStrict(true)); err != nil {
				return nil, err
			}
		}
	}
	text, err := built.AsYaml()
	if err != nil {
		return nil, err
	}
	wanted, err := utils.ReadObjects(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	return wanted, normalize.UnstructuredList(wanted)
}

func applyOptions() ssa.ApplyOptions {
	options := ssa.DefaultApplyOptions()
	options.WaitInterval = 200 * time.Millisecond
	options.ExclusionSelector = map[string]string{group + "/reconcile": "disabled"}
	options.ForceSelector = map[string]string{group + "/force": "enabled"}
	options.Cleanup.Annotations = []string{"kubectl.kubernetes.io/last-applied-configuration"}
	// Names match by prefix. The fields of these managers are taken over, and removed if the folder lacks them.
	options.Cleanup.FieldManagers = []ssa.FieldManager{{Name: "kubectl", OperationType: metav1.ManagedFieldsOperationApply}}
	for _, name := range []string{"kubectl", "before-first-apply", controller} {
		options.Cleanup.FieldManagers = append(options.Cleanup.FieldManagers,
			ssa.FieldManager{Name: name, OperationType: metav1.ManagedFieldsOperationUpdate})
	}
	return options
}

func prune(ctx context.Context, manager *ssa.ResourceManager, wanted objects, inventory string) error {
	before, err := readObjects(inventory)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	stale := slices.DeleteFunc(before, func(old *unstructured.Unstructured) bool {
		return slices.ContainsFunc(wanted, func(one *unstructured.Unstructured) bool {
			return utils.FmtUnstructured(one) == utils.FmtUnstructured(old)
		})
	})
	deleted, err := manager.DeleteAll(ctx, stale, ssa.DefaultDeleteOptions())
	if err != nil {
		return err
	}
	fmt.Println(deleted)
	text, err := utils.ObjectsToYAML(wanted)
	if err != nil {
		return err
	}
	return os.WriteFile(inventory, []byte(text), 0o600)
}

func wait(manager *ssa.ResourceManager, changes *ssa.ChangeSet, sync *unstructured.Unstructured) error {
	options := ssa.WaitOptions{Interval: 200 * time.Millisecond, Timeout: 2 * time.Minute, FailFast: true}
	if text, found, _ := unstructured.NestedString(sync.Object, "spec", "timeout"); found {
		var err error
		if options.Timeout, err = time.ParseDuration(text); err != nil {
			return err
		}
	}
	changes.Entries = slices.DeleteFunc(changes.Entries, func(one ssa.ChangeSetEntry) bool { return one.Action == ssa.SkippedAction })
	if len(changes.Entries) == 0 {
		return nil
	}
	return manager.WaitForSet(changes.ToObjMetadataSet(), options)
}

func run(ctx context.Context, folder, file string) error {
	sync := &unstructured.Unstructured{Object: map[string]any{"metadata": map[string]any{"name": "sync", "namespace": "flux-system"}}}
	if file != "" {
		read, err := readObjects(file)
		if err != nil || len(read) != 1 {
			return errors.Join(err, fmt.Errorf("%s must have one Kustomization", file))
		}
		sync = read[0]
	}
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		return err
	}
	config.QPS = -1
	cluster, err := client.New(config, client.Options{})
	if err != nil {
		return err
	}
	wanted, err := build(ctx, cluster, folder, sync)
	if err != nil {
		return err
	}
	manager := ssa.NewResourceManager(cluster, polling.NewStatusPoller(cluster, cluster.RESTMapper(), polling.Options{}),
		ssa.Owner{Field: controller, Group: group})
	manager.SetOwnerLabels(wanted, sync.GetName(), sync.GetNamespace())
	changes, err := manager.ApplyAllStaged(ctx, wanted, applyOptions())
	if err != nil {
		return err
	}
	fmt.Println(changes)
	if prunes, _, _ := unstructured.NestedBool(sync.Object, "spec", "prune"); prunes {
		if err := prune(ctx, manager, wanted, file+".inventory"); err != nil {
			return err
		}
	}
	if waits, _, _ := unstructured.NestedBool(sync.Object, "spec", "wait"); waits {
		return wait(manager, changes, sync)
	}
	return nil
}

func main() {
	if len(os.Args) != 2 && len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: flux-sync FOLDER [KUSTOMIZATION]")
		os.Exit(2)
	}
	log.SetLogger(logr.Discard())
	if err := run(context.Background(), os.Args[1], append(os.Args, "")[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
