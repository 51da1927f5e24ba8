namespace Loom.TestSupport;

/// <summary>The releases of etcd that tests compare with. It is public because tests take it as a parameter.</summary>
public enum EtcdRelease
{
    /// <summary>3.4.23, the package of Debian 12.</summary>
    V34,

    /// <summary>3.5.30 or a later 3.5, from <c>.ci/programs</c>.</summary>
    V35,
}
