package leader

import (
	"shoal/manager/api"
	"shoal/manager/controller"
	"shoal/manager/controller/imageupdate"
	"shoal/manager/controller/registrylogin"
)

// addRegistries adds the controllers that call registries, if the manager has an engine.
func (l *Leader) addRegistries(store controller.Store, handlers *api.Config) {
	if handlers.RegistryLogin == nil {
		return
	}
	renewer := registrylogin.Renewer{Store: store, Login: handlers.RegistryLogin}
	l.Controllers["registry-logins"] = renewer.Run
	handlers.CheckLogins = renewer.RenewAll
	resolver := &imageupdate.Resolver{CertsDir: imageupdate.CertsDir, Inspect: handlers.Distribution}
	updater := imageupdate.New(imageupdate.Config{Store: store, Resolve: resolver.Resolve, Inspect: handlers.Distribution, Volumes: handlers.VolumeOperations.Planner})
	l.Controllers["image-updates"] = updater.Run
	handlers.ImageTags = updater.List
}
