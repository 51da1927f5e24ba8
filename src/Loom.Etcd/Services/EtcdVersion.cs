using System.Globalization;

namespace Loom.Etcd.Services;

/// <summary>
/// The version of etcd that a member claims to be. Its text has only digits and dots, because Patroni and Kubernetes
/// parse it.
/// </summary>
internal sealed record EtcdVersion(int Minor, int Patch)
{
    /// <summary>
    /// The default version, a current release of the line whose API Loom serves. kubeadm 1.34 refuses those before
    /// 3.5.24.
    /// </summary>
    public static EtcdVersion Default { get; } = new(5, 30);

    /// <summary>The full version, such as 3.5.30.</summary>
    public string Server => string.Create(CultureInfo.InvariantCulture, $"{Line}.{Patch}");

    /// <summary>The major and minor version, such as 3.5.</summary>
    public string Line => string.Create(CultureInfo.InvariantCulture, $"3.{Minor}");

    /// <summary>The version by which etcd names the format of its files, such as 3.5.0.</summary>
    public string Storage => Line + ".0";

    /// <summary>Parses a version, or returns null if the text does not have the form 3.MINOR.PATCH.</summary>
    public static EtcdVersion? Parse(string text) =>
        Version.TryParse(text, out Version? version)
        && version is { Major: 3, Build: >= 0 }
        && new EtcdVersion(version.Minor, version.Build) is var parsed
        && parsed.Server == text
            ? parsed
            : null;
}
