using System.Diagnostics.CodeAnalysis;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore.Design;
using Microsoft.EntityFrameworkCore.Scaffolding;
using Microsoft.Extensions.DependencyInjection;

[assembly: DesignTimeProviderServices("Loom.EntityFrameworkCore.Services.DesignTimeServices")]

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Makes each command of <c>dotnet ef</c> that generates migrations or entities say why it has nothing to do.</summary>
[SuppressMessage("Performance", "CA1812", Justification = "The tool creates it by its name.")]
internal sealed class DesignTimeServices : IDesignTimeServices
{
    public void ConfigureDesignTimeServices(IServiceCollection serviceCollection)
    {
        serviceCollection.AddSingleton<IAnnotationCodeGenerator>(_ => throw ToolErrors.Of(DbErrors.NoMigrations()));
        serviceCollection.AddSingleton<IDatabaseModelFactory>(_ => throw NoScaffolding());
        serviceCollection.AddSingleton<IProviderConfigurationCodeGenerator>(_ => throw NoScaffolding());
        ProviderServices.AddTo(serviceCollection);
        new EntityFrameworkRelationalDesignServicesBuilder(serviceCollection).TryAddCoreServices();
    }

    private static Exception NoScaffolding() =>
        ToolErrors.Of(
            new NotSupportedException(
                "Loom cannot generate classes from stored tables, because the model is the schema. Nothing was written. Scaffold from your former database with its own provider, and then call UseLoom. `loom map shapes` shows the stored columns."
            )
        );
}
