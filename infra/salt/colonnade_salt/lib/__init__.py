"""What the modules share. Python imports it once, while Salt runs the file of a module anew for each use."""
