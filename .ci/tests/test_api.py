"""Goal: .ci/api rejects a break under our real build settings. Method: tiny libraries stand in for Loom's."""

import json
import subprocess

from scratch import ScratchCase

API = ".ci/api"
SOURCE = "src/Loom.Core/Map.cs"
PROJECT = """<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><IsPackable>true</IsPackable><ImportsWholeApi>false</ImportsWholeApi></PropertyGroup>
</Project>
"""
CODE = """namespace Loom;

/// <summary>A map.</summary>
public static class Map
{
    /// <summary>Gets.</summary>
    public static int Get(int key) => key;

    /// <summary>Puts.</summary>
    public static int Put(int value) => value;
}
"""


class ApiTests(ScratchCase):
    def setUp(self):
        super().setUp()
        self.copy(API, ".ci/lock", ".gitignore", "packaging/nuget")
        self.copy("Directory.Build.props", "Directory.Build.targets", "Directory.Packages.props")
        self.environment |= {"CI": "false", "XDG_CACHE_HOME": str(self.folder / "cache")}
        self.write_libraries("Loom.Core")
        self.release()

    def write_libraries(self, *names):
        projects = [f"src/{name}/{name}.csproj" for name in names]
        self.write("packaging/nuget/packages.slnf", json.dumps({"solution": {"projects": projects}}, indent=2))
        for name, project in zip(names, projects, strict=True):
            self.write(project, PROJECT)
            self.write(f"src/{name}/Map.cs", CODE)
        for command in [["new", "sln", "--name=Loom", "--format=sln", "--force"], ["sln", "add", *projects]]:
            subprocess.run(["dotnet", *command], cwd=self.root, stdout=subprocess.DEVNULL, check=True)

    def test_a_break_needs_a_suppression_and_an_addition_does_not(self):
        self.write_libraries("Loom.Core", "Loom.Jobs")
        self.replace(SOURCE, "Get(int key) => key", "Get(int id) => id")
        self.replace(SOURCE, "Put(", "Set(")
        self.assert_fails(API, "CP0017", "CP0002")

        self.assert_passes(API, "-p:ApiCompatGenerateSuppressionFile=true")
        self.assert_passes(API, "--no-build")
        self.assert_fails(".ci/lock", "name `Get`", "name `Put`")

        (self.root / "src/Loom.Core/CompatibilitySuppressions.xml").unlink()
        self.assert_fails(API, "CP0002")
