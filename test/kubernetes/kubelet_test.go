//go:build interop

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"
)

// startKubelets registers the nodes, and updates the status of their pods until the test ends.
func (c *cluster) startKubelets(t *testing.T) {
	for i := range nodeCount {
		if _, err := c.request(http.MethodPost, "/api/v1/nodes", fmt.Sprintf(`{"metadata": {"name": "node%d", "labels": {"kubernetes.io/hostname": "node%[1]d"}},
			"status": {"capacity": {"cpu": "64", "memory": "64Gi", "pods": "100"}}}`, i)); err != nil {
			t.Fatal(err)
		}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for tick := time.Tick(200 * time.Millisecond); t.Context().Err() == nil; <-tick {
			if err := c.syncPods(); err != nil {
				t.Logf("kubelet: %v", err) // the pod may be gone, and the next round retries
			}
		}
	}()
	t.Cleanup(func() { <-done })
}

// syncPods makes scheduled pods ready, completes those of jobs, and removes terminating ones.
func (c *cluster) syncPods() error {
	text, err := c.request(http.MethodGet, "/api/v1/pods?fieldSelector=spec.nodeName!=", "")
	if err != nil {
		return err
	}
	var pods struct {
		Items []struct {
			Metadata struct{ Name, Namespace, UID, DeletionTimestamp string }
			Spec     struct{ RestartPolicy string }
			Status   struct{ Phase, Message string }
		}
	}
	if err := json.Unmarshal(text, &pods); err != nil {
		return err
	}
	for _, p := range pods.Items {
		path := "/api/v1/namespaces/" + p.Metadata.Namespace + "/pods/" + p.Metadata.Name
		phase, ready := "Running", "True"
		if _, outage := c.outages.Load(p.Metadata.Namespace); outage {
			ready = "False"
		} else if p.Spec.RestartPolicy == "Never" {
			phase, ready = "Succeeded", "False"
		}
		if p.Metadata.DeletionTimestamp != "" {
			_, err = c.request(http.MethodDelete, path, fmt.Sprintf(`{"gracePeriodSeconds": 0, "preconditions": {"uid": %q}}`, p.Metadata.UID))
		} else if state := phase + ready; p.Status.Message != state && p.Status.Phase != "Succeeded" {
			_, err = c.request(http.MethodPatch, path+"/status",
				fmt.Sprintf(`{"status": {"message": %q, "phase": %q, "conditions": [{"type": "Ready", "status": %q}]}}`, state, phase, ready))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
