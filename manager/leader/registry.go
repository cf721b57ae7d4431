package leader

import (
	"shoal/manager/api"
	"shoal/manager/controller"
	"shoal/manager/controller/imageupdate"
	"shoal/manager/controller/registrylogin"
)

// addRegistries adds the controllers that call registries, if the manager has an engine.
func (l *Leader) addRegistries(store controller.Store, resolve imageupdate.ResolveFunc, handlers *api.Config) {
	if handlers.RegistryLogin == nil || resolve == nil {
		return
	}
	renewer := registrylogin.Renewer{Store: store, Login: handlers.RegistryLogin}
	l.Controllers["registry-logins"] = renewer.Run
	handlers.CheckLogins = renewer.RenewAll
	updater := imageupdate.New(imageupdate.Config{Store: store, Resolve: resolve, Volumes: handlers.VolumeOperations.Planner})
	l.Controllers["image-updates"] = updater.Run
	handlers.ImageTags = updater.List
}
