using System.Diagnostics.CodeAnalysis;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore.Design;
using Microsoft.Extensions.DependencyInjection;

[assembly: DesignTimeProviderServices("Loom.EntityFrameworkCore.Services.DesignTimeServices")]

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Makes each command of <c>dotnet ef</c> that generates code say why it has nothing to do.</summary>
[SuppressMessage("Performance", "CA1812", Justification = "The tool creates it by its name.")]
internal sealed class DesignTimeServices : IDesignTimeServices
{
    public void ConfigureDesignTimeServices(IServiceCollection serviceCollection)
    {
        serviceCollection.AddSingleton<IAnnotationCodeGenerator>(_ => throw DbErrors.NoMigrations());
        ProviderServices.AddTo(serviceCollection);
        new EntityFrameworkRelationalDesignServicesBuilder(serviceCollection).TryAddCoreServices();
    }
}
