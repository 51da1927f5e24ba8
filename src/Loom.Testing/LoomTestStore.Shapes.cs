using Loom.Core.Hosting;
using Loom.Core.Shapes;
using Loom.Testing.Shapes;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.Testing;

// The check of a release against production.
public sealed partial class LoomTestStore
{
    /// <summary>
    /// Checks the classes and indexes of maps against the shapes that production has. It throws if production would
    /// refuse one, as after the rename of a property, and lists all refusals at once. It reads and writes no store.
    /// </summary>
    /// <param name="path">A file with the output of <c>loom map shapes -o json</c>. It holds no records.</param>
    /// <param name="maps">The map objects of your release, on any store.</param>
    /// <param name="options">What the check cannot see, such as that a service only reads a map. It may be null.</param>
    /// <param name="cancellationToken">Stops the reading of the file.</param>
    /// <returns>The indexes that a deployment would build, and the maps that could not be compared.</returns>
    /// <exception cref="LoomException">
    /// ShapeMismatch: production would refuse a class, or its records may not fit a new index.
    /// </exception>
    /// <exception cref="IOException">The file does not exist, or cannot be read.</exception>
    /// <exception cref="FormatException">The file has no shapes, or something else.</exception>
    /// <exception cref="InvalidOperationException">The file has none of these maps, so nothing was checked.</exception>
    public static Task<ShapeReport> CheckShapesAsync(
        string path,
        IEnumerable<ILoomMap> maps,
        ShapeCheckOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(maps);
        return CheckReleaseAsync(path, maps, model: null, options, cancellationToken);
    }

    /// <summary>
    /// Checks all maps that a host has declared with <c>AddMap</c> against the shapes that production has, so that the
    /// test cannot forget one. It throws if production would refuse one, and lists all refusals at once.
    /// </summary>
    /// <param name="path">A file with the output of <c>loom map shapes -o json</c>. It holds no records.</param>
    /// <param name="services">The services of a host, which need not have started. To check the model of a context of EF Core
    /// instead, pass its <c>GetInfrastructure()</c>.</param>
    /// <param name="options">What the check cannot see, such as that a service only reads a map. It may be null.</param>
    /// <param name="cancellationToken">Stops the reading of the file.</param>
    /// <inheritdoc cref="CheckShapesAsync(string, IEnumerable{ILoomMap}, ShapeCheckOptions, CancellationToken)" path="/returns|/exception"/>
    public static Task<ShapeReport> CheckShapesAsync(
        string path,
        IServiceProvider services,
        ShapeCheckOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        IEnumerable<ILoomMap> maps = services.GetKeyedServices<ILoomMap>(StoreServices.KeyOf(options?.StoreName));
        return CheckReleaseAsync(path, maps, services.GetService<ITableModel>(), options, cancellationToken);
    }

    private static async Task<ShapeReport> CheckReleaseAsync(
        string path,
        IEnumerable<ILoomMap> maps,
        ITableModel? model,
        ShapeCheckOptions? options,
        CancellationToken ct
    )
    {
        string text = await File.ReadAllTextAsync(path, ct).ConfigureAwait(false);
        Dictionary<string, SavedMap> production = ShapeFile.Read(text)
            ?? throw new FormatException(
                $"{path} holds no shapes of maps. Nothing was checked. Write it with: loom map shapes -o json"
            );
        TableForecast tables = model is null
            ? new([], [], [])
            : await model.CompareAsync(production, ct).ConfigureAwait(false);
        return new ReleaseCheck(path, production, options ?? new()).Run([.. maps], tables);
    }
}
